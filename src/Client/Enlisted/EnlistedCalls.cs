using System.Runtime.CompilerServices;
using Ccr.Client.Watching;
using Ccr.Protocol.Messages;

namespace Ccr.Client;

/// <summary>
/// Calls of enlisted branches, which ought to answer every failure with a value. One that throws all the same must not
/// keep the others from their end: what it was asked for may have happened or not.
/// </summary>
internal static class EnlistedCalls
{
    /// <summary>The vote of a branch; one that only read is ended by it.</summary>
    /// <param name="branch">The branch.</param>
    /// <param name="asksFirst">True: its database is asked whether it has only read, which saves its PREPARE.</param>
    /// <param name="cancellation">Ends the wait.</param>
    public static async Task<ApplicationVote> VoteAsync(
        this IApplicationBranch branch, bool asksFirst, CancellationToken cancellation)
    {
        try
        {
            CommitSteps? steps = CommitSteps.Sent(branch, "Prepare");
            bool hasOnlyRead = branch.IsReadOnly || (asksFirst && branch is ISessionBranch session
                && await session.HasOnlyReadAsync(cancellation).ConfigureAwait(false));
            ApplicationVote vote = hasOnlyRead
                ? VoteOf(branch, await branch.CommitAloneAsync(cancellation).ConfigureAwait(false))
                : await branch.PrepareAsync(cancellation).ConfigureAwait(false);
            steps?.Received(branch, vote.Kind);
            return vote;
        }
        catch (Exception e)
        {
            return ApplicationVote.Unknown(Of(branch, "prepared", e));
        }
    }

    /// <summary>True also when it could not be asked: what is wrong, it says when it is prepared.</summary>
    public static async Task<bool> MayHaveChangedAsync(this IApplicationBranch branch, CancellationToken cancellation)
    {
        try
        {
            return await branch.HasChangedAsync(cancellation).ConfigureAwait(false);
        }
        catch (Exception)
        {
            return true;
        }
    }

    public static async Task<BranchEnd> EndAsync(this IApplicationBranch branch, bool commits)
    {
        try
        {
            CommitSteps? steps = CommitSteps.Sent(branch, commits ? "Commit" : "Rollback");
            BranchEnd end = commits
                ? await branch.CommitAsync(CancellationToken.None).ConfigureAwait(false)
                : await branch.RollbackAsync(CancellationToken.None).ConfigureAwait(false);
            steps?.Received(branch, end.Outcome);
            return end;
        }
        catch (Exception)
        {
            return BranchEnd.HandedOver;
        }
    }

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public static async ValueTask<AloneEnd> EndAloneAsync(
        this IApplicationBranch branch, CancellationToken cancellation)
    {
        try
        {
            CommitSteps? steps = CommitSteps.Sent(branch, "Commit in one phase");
            AloneEnd end = await branch.CommitAloneAsync(cancellation).ConfigureAwait(false);
            steps?.Received(branch, end);
            return end;
        }
        catch (Exception e)
        {
            return new AloneEnd(null, Of(branch, "committed", e));
        }
    }

    /// <summary>The same by the calling thread.</summary>
    public static AloneEnd EndAlone(this IBlockingBranch branch)
    {
        try
        {
            CommitSteps? steps = CommitSteps.Sent(branch, "Commit in one phase");
            AloneEnd end = branch.CommitAlone();
            steps?.Received(branch, end);
            return end;
        }
        catch (Exception e)
        {
            return new AloneEnd(null, Of(branch, "committed", e));
        }
    }

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public static async ValueTask<AloneEnd> DecideSafelyAsync(
        this IDecidingBranch branch, CancellationToken cancellation)
    {
        try
        {
            CommitSteps? steps = CommitSteps.Sent(branch, "Commit with the decision");
            AloneEnd end = await branch.DecideAsync(cancellation).ConfigureAwait(false);
            steps?.Received(branch, end);
            return end;
        }
        catch (Exception e)
        {
            return new AloneEnd(null, Of(branch, "committed", e));
        }
    }

    public static async ValueTask LeaveAsync(this IApplicationBranch branch)
    {
        try
        {
            await branch.AbandonAsync().ConfigureAwait(false);
        }
        catch (Exception)
        {
            // What held it is lost; the manager sees to the branch.
        }
    }

    private static ApplicationVote VoteOf(IApplicationBranch reader, AloneEnd end) => end.Committed == false
        ? ApplicationVote.Refused(end.Why ?? new Refusal(RefusalCode.Resource, $"{reader.Database} rolled back."))
        : ApplicationVote.NoChange;

    private static Refusal Of(IApplicationBranch branch, string what, Exception e) => new(
        RefusalCode.Resource, $"{branch.Database}: it is unknown whether the branch is {what}. {e.Message}");
}
