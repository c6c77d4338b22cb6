using Ccr.Protocol.Messages;

namespace Ccr.Client.Ending;

/// <summary>
/// Orders the second phase of branches with advisory locks. Such a lock may guard rows of another database, so it must
/// last until they are committed (docs/internals/adr/0012).
/// </summary>
internal static class LockOrder
{
    private static readonly TimeSpan PauseMin = TimeSpan.FromMilliseconds(1), PauseMax = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan RecoveryWaitMax = TimeSpan.FromHours(1);

    public static bool HasLocks(IApplicationBranch branch) => branch is ISessionBranch { LockedAt: not null };

    /// <summary>
    /// True if the first branch commits only after the second. A prepared branch cannot keep its locks beyond its own
    /// commit. So of two with locks, the one that has locked first commits last.
    /// </summary>
    public static bool Follows(IApplicationBranch later, IApplicationBranch earlier) =>
        later is ISessionBranch { LockedAt: { } own }
        && (earlier is not ISessionBranch { LockedAt: { } other } || own < other);

    /// <summary>Starts the commits. The calls are in the order of the branches, and none of them throws.</summary>
    /// <param name="branches">The prepared branches.</param>
    /// <param name="action">Their action, whose services commit first too.</param>
    public static Task<BranchEnd>[] StartCommits(IReadOnlyList<IApplicationBranch> branches, AtomicAction action)
    {
        Task services = action.AtManager.HasServers ? AwaitServicesAsync(action, [.. branches]) : Task.CompletedTask;
        Dictionary<IApplicationBranch, Task<BranchEnd>> calls = [];
        foreach (IApplicationBranch branch in branches
            .OrderByDescending(static one => (one as ISessionBranch)?.LockedAt ?? long.MaxValue))
        {
            calls[branch] = CommitAfterAsync(HasLocks(branch) ? [services, .. calls.Values] : [], branch);
        }

        return [.. branches.Select(one => calls[one])];

        static async Task<BranchEnd> CommitAfterAsync(Task[] earlier, IApplicationBranch branch)
        {
            await Task.WhenAll(earlier).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            return await branch.EndAsync(commits: true).ConfigureAwait(false);
        }
    }

    /// <summary>Releases a deciding branch's locks. If recovery finishes another branch, they wait for it.</summary>
    public static Task ReleaseAsync(IApplicationBranch? aside, IApplicationBranch[] others, CcrClient client)
    {
        if (aside is not ISessionBranch { LockedAt: not null } decider)
        {
            return Task.CompletedTask;
        }

        IObservableBranch[] unfinished = [.. others.OfType<IObservableBranch>().Where(one => one.MayBePrepared)];
        if (unfinished is [])
        {
            return decider.ReleaseLocksAsync();
        }

        using (ExecutionContext.SuppressFlow())
        {
            _ = Task.Run(ReleaseLaterAsync);
        }

        return Task.CompletedTask;

        async Task ReleaseLaterAsync()
        {
            (long began, Backoff backoff) = (client.Time.GetTimestamp(), new(PauseMin, PauseMax, client.Time));
            foreach (IObservableBranch branch in unfinished)
            {
                while (!client.IsDisposed && client.Time.GetElapsedTime(began) < RecoveryWaitMax
                    && !await branch.IsFinishedAsync().ConfigureAwait(false))
                {
                    await backoff.WaitAsync(CancellationToken.None).ConfigureAwait(false);
                }
            }

            await decider.ReleaseLocksAsync().ConfigureAwait(false);
        }
    }

    /// <summary>The manager confirms only all branches together, so it is asked for the state of each.</summary>
    private static async Task AwaitServicesAsync(AtomicAction action, IApplicationBranch[] own)
    {
        TimeProvider time = action.Client.Time;
        using Deadline enough = new(TimeSpan.FromMilliseconds(CompletionQuery.ConfirmTimeoutMs), time);
        Backoff backoff = new(PauseMin, PauseMin * 20, time);
        while ((await CompletionQuery.ActionsAsync(action.Client, action.Id, enough.Token).ConfigureAwait(false)).Items
            .Where(one => one.Superior is null).SelectMany(one => one.Branches)
            .Any(one => !IsSettled(one) && !own.Any(branch => branch.Branch.Equals(one.Branch))))
        {
            await backoff.WaitAsync(enough.Token).ConfigureAwait(false);
        }
    }

    /// <summary>The names are those of SuperiorState and LocalState.</summary>
    private static bool IsSettled(BranchStatus branch) => branch.State is "I" or "SN" or "NoChange" or "Ended";
}
