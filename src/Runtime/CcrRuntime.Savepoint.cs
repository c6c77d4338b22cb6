using System.Runtime.ExceptionServices;
using System.Transactions;
using Ccr.Client;
using Ccr.Client.Ambient;
using Ccr.SystemTransactions;

namespace Ccr;

/// <content>Partial rollback.</content>
public sealed partial class CcrRuntime
{
    /// <summary>
    /// Runs the work as a nested transaction. If it throws, only its own changes are rolled back, the exception is
    /// rethrown, and the current transaction can still commit. Outside a transaction, this is RunAsync.
    /// </summary>
    /// <remarks>
    /// The rollback covers all databases of this process, the outbox, the callbacks of AfterCommit, and the tracked
    /// changes of contexts with UseCcr. Entities that the work has loaded or added are detached.
    /// </remarks>
    /// <param name="work">The work, which may call this method again, and RunAsync.</param>
    /// <param name="cancellationToken">Is passed to the work.</param>
    /// <exception cref="TransactionAbortedException">
    /// The work has failed and cannot be undone, as after a call to a service. The whole transaction then rolls back.
    /// </exception>
    public async Task RunInSavepointAsync(
        Func<CancellationToken, Task> work, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(work);
        if (!TransactionContext.Locate().IsActive)
        {
            await RunAsync(work, cancellationToken).ConfigureAwait(false);
            return;
        }

        // An error that leaves this RunAsync prevents the commit.
        Exception? undone = null;
        await RunOrJoinAsync(
            async _ => undone = await (await NewSavepointAsync().ConfigureAwait(false))
                .RunAsync(work, cancellationToken).ConfigureAwait(false),
            work, options: null, CancellationToken.None).ConfigureAwait(false);
        if (undone is not null)
        {
            ExceptionDispatchInfo.Throw(undone);
        }
    }

    private async Task<SavepointRun> NewSavepointAsync()
    {
        WorkPlace place = TransactionContext.Locate();
        Transaction? scope = place.Scope;
        TransactionContext transaction = scope is null || place is WorkPlace.InRequest
            ? place.Join()!
            : (await Transactions.ActionAsync(scope).ConfigureAwait(false)).Context;
        if (place is WorkPlace.Entered entered && entered.Use().Identity != transaction.Identity)
        {
            throw new InvalidOperationException(
                "A TransactionScope and CcrAmbient.Enter name different transactions here, and a savepoint covers only "
                + "one. Use RunAsync instead of BeginAsync.");
        }

        UnitOfWork unit = UnitOfWork.Current ?? throw new TransactionAbortedException(ErrorMessages.Over);

        // RunAsync commits beside a driver's connection only if that has only read, or in assisted mode.
        bool checksDrivers = RunMembers.At(place) is not null;
        return new(
            new Savepoint(transaction.Id, unit), transaction,
            () => scope is not null && EnlistedDrivers.Count(scope) is { All: > 0 }
                && (!checksDrivers || scope.TransactionInformation.DistributedIdentifier != Guid.Empty));
    }
}
