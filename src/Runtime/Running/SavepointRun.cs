using System.Transactions;
using Ccr.Client;
using Ccr.Resources.Xa;

namespace Ccr;

/// <summary>Sets a savepoint in all branches and trackers, runs the work, and then releases or rolls back.</summary>
/// <param name="savepoint">A new savepoint.</param>
/// <param name="transaction">The savepoint's transaction.</param>
/// <param name="hasDrivers">Returns true if a driver's own connection has enlisted.</param>
internal sealed class SavepointRun(Savepoint savepoint, TransactionContext transaction, Func<bool> hasDrivers)
{
    private UnitOfWork Unit => savepoint.Unit;

    private IApplicationBranch[] Branches => transaction.ListBranches();

    /// <summary>
    /// Returns the work's error if the work was undone, or null. If this method throws, the caller must not commit.
    /// </summary>
    public async Task<Exception?> RunAsync(Func<CancellationToken, Task> work, CancellationToken cancellation)
    {
        using SemaphoreLease turn = await (savepoint.Parent?.InnerTurn ?? Unit.Turn).EnterAsync(CancellationToken.None)
            .ConfigureAwait(false);
        savepoint.ThrowIfUndone();
        if (Savepoint.Of(Unit) != savepoint.Parent)
        {
            throw new InvalidOperationException("The outer savepoint has ended. Await every task in its work.");
        }

        try
        {
            Array.ForEach(Unit.Trackers, tracker => tracker.Save(savepoint));
            Unit.Innermost = savepoint;
            await Task.WhenAll(Branches.Select(savepoint.AddAsync)).ConfigureAwait(false);
            Exception? failure = await TryAsync(work, cancellation).ConfigureAwait(false);
            using SemaphoreLease afterInner = await savepoint.InnerTurn.EnterAsync(CancellationToken.None)
                .ConfigureAwait(false);
            if (failure is null && !savepoint.TryRelease())
            {
                savepoint.MarkUndone();
                failure = new TransactionAbortedException(
                    "The work of an inner RunAsync failed.", savepoint.InnerFailure);
            }

            await (failure is null ? InAllAsync(static one => one.ReleaseAsync()) : RollBackAsync(failure))
                .ConfigureAwait(false);
            return failure;
        }
        finally
        {
            Unit.Innermost = savepoint.Parent;
            Array.ForEach(Unit.Trackers, tracker => tracker.Release(savepoint));
        }
    }

    private static TransactionAbortedException NotUndone(string why, Exception cause) => new(
        $"The work of RunInSavepointAsync cannot be undone alone, so the whole transaction is rolled back. {why}",
        cause);

    private async Task<Exception?> TryAsync(Func<CancellationToken, Task> work, CancellationToken cancellation)
    {
        try
        {
            cancellation.ThrowIfCancellationRequested();
            await savepoint.RunAsync(work, cancellation).ConfigureAwait(false);
            return null;
        }
        catch (Exception e)
        {
            savepoint.MarkUndone();
            return e;
        }
    }

    private Task InAllAsync(Func<IBranchSavepoint, Task> end) =>
        Task.WhenAll(Branches.Select(savepoint.In).OfType<IBranchSavepoint>().Select(end));

    private async Task RollBackAsync(Exception failure)
    {
        Exception cause = failure;
        Unit.AfterRollback = transaction;
        try
        {
            await InAllAsync(static one => one.RollBackAsync()).ConfigureAwait(false);
            Unit.Innermost = savepoint.Parent;
            if ((savepoint.Obstacle ??= WhyNotCovered()) is null)
            {
                Array.ForEach(Unit.Trackers, tracker => tracker.RollBack(savepoint));
            }
        }
        catch (Exception e)
        {
            cause = new AggregateException(failure, e); // either may allow or forbid a retry
            savepoint.Obstacle ??= e.Message;
        }

        if (savepoint.Obstacle is { } why)
        {
            savepoint.Parent?.Obstacle ??= why;
            throw failure as OperationCanceledException ?? (Exception)NotUndone(why, cause);
        }
    }

    private string? WhyNotCovered() =>
        hasDrivers() ? "A driver's own connection has enlisted. Use OpenAsync or UseCcr."
        : Array.Find(Branches, one => !one.IsReadOnly && savepoint.In(one) is null) is not { } missed ? null
        : missed is ISavepointBranch ? $"Another task has opened {missed.Database} meanwhile. Await that task first."
        : $"The resource {missed.Database} has no savepoints.";
}
