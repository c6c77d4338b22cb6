using System.Transactions;
using Ccr.Client;
using Ccr.Resources.Xa;

namespace Ccr.SystemTransactions;

/// <summary>
/// The outermost RunAsync of a service's handler (ADR 0043). Its work has a Transaction.Current, so drivers and inner
/// scopes behave as at the root. That transaction ends with the work. Ccr's connections stay in the branch.
/// </summary>
internal sealed class HandlerRun(
    TransactionContext.Subordinate request, Func<CancellationToken, Task> work, IEnumerable<XaDatabase> databases)
{
    /// <summary>The timeout is the longest possible one, because the root's timeout ends the branch.</summary>
    private static readonly TransactionOptions Options = new() { IsolationLevel = IsolationLevel.ReadCommitted };

    public async Task RunAsync(CancellationToken cancellation)
    {
        PrivateMembers.RequireForScopes();
        using CommittableTransaction transaction = new(Options);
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

    private async Task WorkAsync(Transaction transaction, CancellationToken cancellation)
    {
        using CancellationTokenSource linked =
            CancellationTokenSource.CreateLinkedTokenSource(cancellation, request.Branch.Stopped);
        using HandlerScope scope = new(transaction);
        TransactionContext.EnterRun(request, scope);
        await work(linked.Token).ConfigureAwait(false);
    }
}
