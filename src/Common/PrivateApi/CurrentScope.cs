using System.Reflection;
using System.Runtime.CompilerServices;
using System.Transactions;

namespace Ccr.Client;

/// <summary>
/// Finds the TransactionScope of the running code. The public API of .NET exposes only the scope's transaction.
/// </summary>
internal static class CurrentScope
{
    private static readonly MethodInfo? Lookup = DotNetNames.FindScope.MethodIn(typeof(Transaction));
    private static readonly AsyncLocal<object?>? Keys = FindKeys();

    /// <summary>Identifies the scope in which a task was started, also after that scope has ended.</summary>
    public static object? Key => Keys?.Value;

    /// <summary>
    /// The innermost scope that has not ended, and its transaction. A scope with Suppress has no transaction.
    /// </summary>
    public static (TransactionScope? Scope, Transaction? Transaction) Find()
    {
        object?[] found = new object?[4]; // the default lookup; the transaction, the scope, the context's transaction
        Lookup?.Invoke(null, found);
        return (found[2] as TransactionScope, found[1] as Transaction);
    }

    /// <summary>The transactions of the open scopes, from the inside out. Null stands for Suppress.</summary>
    /// <param name="inside">The list ends before this scope.</param>
    public static IEnumerable<Transaction?> Transactions(TransactionScope? inside = null)
    {
        (object? scope, Transaction? transaction) = Find();
        Transaction? inner = null;
        for (; scope is not null && scope != inside; scope = DotNetNames.OuterScope.ValueOf(scope))
        {
            // The empty scope of BeginOutliving lies between two scopes of one transaction.
            Transaction? outer = DotNetNames.OuterTransaction.ValueOf(scope) as Transaction;
            if (transaction is not null || inner?.Equals(outer) != true)
            {
                yield return transaction;
            }

            (inner, transaction) = (transaction, outer);
        }
    }

    /// <summary>Creates a scope that may end after the scope around it. Call it only in an async method.</summary>
    public static TransactionScope BeginOutliving(Transaction transaction)
    {
        // The end of a scope makes its parent current again, even a parent that has ended. Transaction.Current would
        // then throw in every task of that parent. So the parent is an empty scope, which needs no disposal.
        _ = Key is null
            ? null
            : new TransactionScope(TransactionScopeOption.Suppress, TransactionScopeAsyncFlowOption.Enabled);
        return new(transaction, TransactionScopeAsyncFlowOption.Enabled);
    }

    /// <summary>
    /// Finds .NET's AsyncLocal of scope keys. The key class is not public, so this casts to AsyncLocal of object. That
    /// works because all AsyncLocals of reference types have the same layout.
    /// </summary>
    private static AsyncLocal<object?>? FindKeys() =>
        DotNetNames.ScopeKey.StaticValueIn(DotNetNames.ScopeKey.LoadType()) is { } local
        && local.GetType() is { GenericTypeArguments: [{ IsClass: true }] } type
        && type.GetGenericTypeDefinition() == typeof(AsyncLocal<>)
            ? Unsafe.As<AsyncLocal<object?>>(local)
            : null;
}
