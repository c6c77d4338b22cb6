using System.Runtime.CompilerServices;
using System.Transactions;
using Ccr.Client;
using Ccr.Resources.Xa;

namespace Ccr.SystemTransactions;

/// <summary>
/// Makes the commit of a TransactionScope wait for the calls of RunAsync that have joined it. .NET asks this enlistment
/// before the first phase, so those calls can still open connections.
/// </summary>
internal sealed class ScopeRuns(TimeProvider time) : IEnlistmentNotification
{
    private static readonly ConditionalWeakTable<TransactionInformation, ScopeRuns> Known = [];

    private readonly JoinedRuns _runs = new();
    private bool _isEnlisted;

    public static JoinedRuns Of(Transaction scope, TimeProvider time)
    {
        ScopeRuns found = Known.GetValue(scope.TransactionInformation, _ => new(time));
        if (!Volatile.Read(ref found._isEnlisted))
        {
            // Concurrent calls may enlist twice, which does no harm.
            scope.EnlistVolatile(found, EnlistmentOptions.EnlistDuringPrepareRequired);
            Volatile.Write(ref found._isEnlisted, true);
        }

        return found._runs;
    }

    public void Prepare(PreparingEnlistment preparingEnlistment)
    {
        if (_runs.Close() is { } running
            && Blocking.Run(new ValueTask<string?>(running.WaitAsync(time, CancellationToken.None))) is { } why)
        {
            preparingEnlistment.ForceRollback(new InvalidOperationException(why));
        }
        else
        {
            preparingEnlistment.Done();
        }
    }

    public void Commit(Enlistment enlistment) => enlistment.Done();

    public void Rollback(Enlistment enlistment) => enlistment.Done();

    public void InDoubt(Enlistment enlistment) => enlistment.Done();
}
