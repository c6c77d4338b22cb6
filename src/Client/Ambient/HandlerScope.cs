using System.Diagnostics.CodeAnalysis;
using System.Transactions;
using Ccr.Client.Ambient;
using DataIsolation = System.Data.IsolationLevel;

namespace Ccr.Client;

/// <summary>The TransactionScope of a handler's RunAsync. Its transaction stands for the handler's branch.</summary>
/// <param name="transaction">The transaction of the outermost RunAsync.</param>
/// <param name="level">The isolation level that the outermost RunAsync has asked for.</param>
/// <param name="runs">The inner calls of RunAsync.</param>
/// <param name="members">The members of the outermost RunAsync.</param>
internal sealed class HandlerScope(Transaction transaction, DataIsolation level, JoinedRuns runs, RunMembers members)
    : IDisposable
{
    private readonly TransactionScope _scope = CurrentScope.BeginOutliving(transaction);
    private readonly object? _key = CurrentScope.Key;
    private volatile bool _hasEnded;

    public DataIsolation Level => level;

    public JoinedRuns Runs => runs;

    public RunMembers Members => members;

    public bool HasEnded => _hasEnded;

    /// <summary>
    /// True if the running code works in the branch. A task that outlives the scope stays in the branch, unless it was
    /// started in an inner scope.
    /// </summary>
    public bool IsCurrent => Ambient is { } current
        ? current.Equals(transaction)
        : _hasEnded && CurrentScope.Key == _key;

    /// <summary>True while the work runs, in an inner scope with Suppress or RequiresNew.</summary>
    public bool IsSuspended => !_hasEnded && !IsCurrent;

    [SuppressMessage("ApiDesign", "RS0030", Justification = "It is part of the one query.")]
    private static Transaction? Ambient
    {
        get
        {
            try
            {
                return Transaction.Current;
            }
            catch (InvalidOperationException)
            {
                return CurrentScope.Find().Transaction; // the innermost scope is between Complete and Dispose
            }
        }
    }

    public bool Has(Transaction other) => transaction.Equals(other);

    /// <summary>Creates the scope of an inner RunAsync, which may outlive the scope that it was started in.</summary>
    public HandlerScope BeginInner() => new(transaction, level, runs, members);

    /// <summary>Ends the scope. The caller commits the transaction, or rolls it back.</summary>
    public void Dispose()
    {
        _hasEnded = true;
        _scope.Complete();
        _scope.Dispose();
    }
}
