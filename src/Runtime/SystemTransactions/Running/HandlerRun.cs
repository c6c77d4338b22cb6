using System.Transactions;
using Ccr.Client;
using Ccr.Resources.Xa;
using DataIsolation = System.Data.IsolationLevel;

namespace Ccr.SystemTransactions;

/// <summary>
/// The outermost RunAsync of a service's handler (ADR 0043). Its work has a Transaction.Current, so drivers and inner
/// scopes behave as at the root. That transaction ends with the work. Ccr's connections stay in the branch.
/// </summary>
internal sealed class HandlerRun(
    TransactionContext.Subordinate request, Func<CancellationToken, Task> work, DataIsolation level,
    IEnumerable<XaDatabase> databases, TimeProvider time)
{
    public async Task RunAsync(CancellationToken cancellation)
    {
        PrivateMembers.RequireForScopes();

        // The timeout is the longest possible one, because the root's timeout ends the branch.
        using CommittableTransaction transaction =
            new(new TransactionOptions { IsolationLevel = TransactionRun.LevelOf(level) });
        await WorkAsync(transaction, cancellation).ConfigureAwait(false);
        if (transaction.TransactionInformation.Status != TransactionStatus.Active)
        {
            throw new TransactionAbortedException(ErrorMessages.RolledBackElsewhere, AbruptEnd.WhyAborted(transaction));
        }

        DriverCount drivers = EnlistedDrivers.Count(transaction)!.Value;
        bool hasDurable = transaction.PromoterType != Guid.Empty;
        if (hasDurable || (drivers.All > 0 && !await EnlistedReaders.HaveOnlyReadAsync(transaction)
            .ConfigureAwait(false)))
        {
            throw new TransactionAbortedException(
                ErrorMessages.DriverInHandler(EnlistedDrivers.NameOfDatabase(transaction, databases)));
        }

        // Commit only if no driver, or a single Npgsql connection, has enlisted. Other read-only connections would
        // prepare a branch that nothing recovers, so the disposal rolls them back.
        if (drivers is { All: 0 } or { All: 1, Npgsql: 1 })
        {
            await Task.Factory.FromAsync(transaction.BeginCommit, transaction.EndCommit, null).ConfigureAwait(false);
        }
    }

    /// <summary>Runs the work as an inner call of another RunAsync of the handler.</summary>
    public async Task JoinAsync(HandlerScope outer, CancellationToken cancellation)
    {
        using HandlerScope scope = outer.BeginInner();
        TransactionContext.EnterRun(request, scope);
        await work(cancellation).ConfigureAwait(false);
    }

    private async Task WorkAsync(Transaction transaction, CancellationToken cancellation)
    {
        using CancellationTokenSource linked =
            CancellationTokenSource.CreateLinkedTokenSource(cancellation, request.Branch.Stopped);
        JoinedRuns inner = new();
        using (HandlerScope scope = new(transaction, level, inner))
        {
            TransactionContext.EnterRun(request, scope);
            await work(linked.Token).ConfigureAwait(false);
        }

        if (inner.Close() is { } running
            && await running.WaitAsync(time, linked.Token).ConfigureAwait(false) is { } why)
        {
            throw new TransactionAbortedException(why);
        }
    }
}
