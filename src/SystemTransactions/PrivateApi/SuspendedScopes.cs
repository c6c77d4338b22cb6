using System.Reflection;
using System.Transactions;
using Ccr.Client;

namespace Ccr.SystemTransactions;

/// <summary>
/// Finds the transactions that inner scopes (RequiresNew, Suppress) have suspended. They keep their connections while
/// the inner one waits for the pool. The runtime has no public way to ask. Without its private members none is found.
/// </summary>
internal static class SuspendedScopes
{
    private const BindingFlags Private = BindingFlags.Instance | BindingFlags.NonPublic;

    private static readonly FieldInfo? OuterScope = typeof(TransactionScope).GetField("_savedCurrentScope", Private);
    private static readonly FieldInfo? OuterTransaction = typeof(TransactionScope).GetField("_savedCurrent", Private);

    public static IEnumerable<Transaction> Find()
    {
        (TransactionScope? innermost, Transaction? current) = CurrentScope.Find();
        for (object? scope = innermost; scope is TransactionScope; scope = OuterScope?.GetValue(scope))
        {
            if (OuterTransaction?.GetValue(scope) is Transaction outer && !outer.Equals(current))
            {
                yield return outer;
            }
        }
    }
}
