using System.Transactions;
using Ccr.Client;

namespace Ccr.SystemTransactions;

/// <summary>
/// Finds the transactions that inner scopes (RequiresNew, Suppress) have suspended. They keep their connections while
/// the inner scope waits for the pool. System.Transactions has no public API for this. If its private members are
/// missing, no transaction is found.
/// </summary>
internal static class SuspendedScopes
{
    public static IEnumerable<Transaction> Find()
    {
        (TransactionScope? innermost, Transaction? current) = CurrentScope.Find();
        for (object? scope = innermost; scope is TransactionScope; scope = DotNetNames.OuterScope.ValueOf(scope))
        {
            if (DotNetNames.OuterTransaction.ValueOf(scope) is Transaction outer && !outer.Equals(current))
            {
                yield return outer;
            }
        }
    }
}
