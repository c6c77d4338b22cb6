using System.Reflection;
using System.Transactions;

namespace Ccr.SystemTransactions;

/// <summary>
/// Finds the transactions that inner scopes (RequiresNew, Suppress) have suspended. They keep their connections while
/// the inner one waits for the pool. The runtime has no public way to ask. Without its private members none is found.
/// </summary>
internal static class SuspendedScopes
{
    private const BindingFlags Private = BindingFlags.Instance | BindingFlags.NonPublic;

    private static readonly MethodInfo? Lookup = typeof(Transaction).GetMethod(
        "GetCurrentTransactionAndScope", BindingFlags.Static | BindingFlags.NonPublic);

    private static readonly FieldInfo? OuterScope = typeof(TransactionScope).GetField("_savedCurrentScope", Private);
    private static readonly FieldInfo? OuterTransaction = typeof(TransactionScope).GetField("_savedCurrent", Private);

    public static IEnumerable<Transaction> Find()
    {
        if (Lookup?.GetParameters() is not [{ ParameterType.IsEnum: true }, { IsOut: true }, { IsOut: true }, _])
        {
            yield break;
        }

        object?[] found = new object?[4]; // the default lookup; the transaction, the scope, the context's transaction
        Lookup.Invoke(null, found);
        for (object? scope = found[2]; scope is TransactionScope; scope = OuterScope?.GetValue(scope))
        {
            if (OuterTransaction?.GetValue(scope) is Transaction outer && !outer.Equals(found[1]))
            {
                yield return outer;
            }
        }
    }
}
