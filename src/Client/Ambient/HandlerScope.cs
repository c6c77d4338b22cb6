using System.Transactions;

namespace Ccr.Client;

/// <summary>The TransactionScope of a handler's RunAsync. Its transaction stands for the handler's branch.</summary>
internal sealed class HandlerScope(Transaction transaction) : IDisposable
{
    private readonly TransactionScope _scope = new(transaction, TransactionScopeAsyncFlowOption.Enabled);
    private readonly object? _key = CurrentScope.Key;
    private volatile bool _hasEnded;

    /// <summary>
    /// True if the running code works in the branch. A task that outlives the scope stays in the branch, unless it was
    /// started in an inner scope.
    /// </summary>
    public bool IsCurrent => Ambient is { } current
        ? current.Equals(transaction)
        : _hasEnded && CurrentScope.Key == _key;

    /// <summary>True while the work runs, in an inner scope with Suppress or RequiresNew.</summary>
    public bool IsSuspended => !_hasEnded && !IsCurrent;

    private static Transaction? Ambient
    {
        get
        {
            try
            {
                return TransactionContext.DriverScope;
            }
            catch (InvalidOperationException)
            {
                return CurrentScope.Find().Transaction; // the innermost scope is between Complete and Dispose
            }
        }
    }

    /// <summary>Ends the scope. The caller commits the transaction, or rolls it back.</summary>
    public void Dispose()
    {
        _hasEnded = true;
        _scope.Complete();
        _scope.Dispose();
    }
}
