using System.Runtime.CompilerServices;
using Ccr.Client.Ending;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.Client;

/// <summary>
/// The enlisted branches of one action, or of one Server's branch of it: told to the manager before the first PREPARE,
/// prepared side by side, ended side by side, each end told (SEM-9).
/// </summary>
internal sealed class EnlistedBranches(EnlistedReport report)
{
    private readonly List<IApplicationBranch> _branches = [];
    private readonly List<ApplicationBranch> _ready = [];

    public IReadOnlyList<IApplicationBranch> All => _branches;

    /// <summary>The deciding branch, after <see cref="SetAside"/>. It is prepared too if it declines.</summary>
    public IApplicationBranch? Aside { get; private set; }

    /// <summary>True when a branch is prepared, as its database said.</summary>
    public bool HasReady => _ready.Count > 0;

    /// <summary>True if one of them has an advisory lock.</summary>
    public bool HasLocks => _branches.Exists(LockOrder.HasLocks);

    /// <summary>The branch that may write, if there is exactly one.</summary>
    public IApplicationBranch? OnlyWriter => _branches.Find(b => !b.IsReadOnly) is { } first
        && first == _branches.FindLast(b => !b.IsReadOnly) ? first : null;

    /// <summary>The names of their databases.</summary>
    public string Databases => _branches switch
    {
        [var only] => only.Database,
        [var first, var second] => $"{first.Database} {second.Database}",
        _ => string.Join(' ', _branches.Select(b => b.Database)),
    };

    /// <inheritdoc cref="IRegisteredBranch.IsRecovered"/>
    public bool AreRecovered => _branches.TrueForAll(b => b.IsReadOnly || b is IRegisteredBranch { IsRecovered: true });

    /// <summary>Set once a database has decided to commit: the manager hears of a second phase that is late.</summary>
    public (TimeSpan After, TimeProvider Clock)? Overdue { get; set; }

    /// <summary>Null unless a PREPARE has got no response.</summary>
    public UnansweredPrepares? Unanswered { get; private set; }

    /// <summary>If set, it gets the end of a branch that has failed to prepare, and the manager is not told.</summary>
    public Action<BranchId, BranchEnd>? KeepFailed { get; init; }

    /// <inheritdoc cref="ISessionBranch.EndedByApplication"/>
    public Refusal? EndedByApplication
    {
        get
        {
            foreach (IApplicationBranch branch in _branches)
            {
                if ((branch as ISessionBranch)?.EndedByApplication is { } why)
                {
                    return why;
                }
            }

            return null;
        }
    }

    /// <summary>Ccr's own database branches need no check. Their names are validated, and their notes short.</summary>
    private bool AreOwn => _branches.TrueForAll(b => b is ISessionBranch);

    public void Add(IApplicationBranch branch) => _branches.Add(branch);

    public IApplicationBranch? Find(string database)
    {
        foreach (IApplicationBranch branch in _branches)
        {
            if (branch.Database == database)
            {
                return branch;
            }
        }

        return null;
    }

    public bool Holds(IApplicationBranch branch) => _branches.Contains(branch);

    /// <summary>The branch that decides for all others which may have changed something, or null.</summary>
    public IDecidingBranch? FindDecider()
    {
        foreach (IApplicationBranch branch in _branches)
        {
            if (branch is IDecidingBranch { IsReadOnly: false } decider && DecidesForAll(decider))
            {
                return decider;
            }
        }

        return null;
    }

    /// <summary>It is ended by itself, apart from the others.</summary>
    public void SetAside(IApplicationBranch branch) => _branches.Remove(Aside = branch);

    /// <summary>Why the manager could not be told of the branches, or null.</summary>
    public Refusal? WhyOverLimit() => AreOwn ? null : report.Check(Writers());

    /// <exception cref="CcrRefusedException">The manager could not be told of the branches.</exception>
    public void ThrowIfOverLimit()
    {
        if (WhyOverLimit() is { } why)
        {
            throw new CcrRefusedException(why);
        }
    }

    /// <summary>Tells the manager of the branches that it does not know yet; nothing is waited for.</summary>
    public void Enlist(int timeoutMs, bool isFirstWord = false) =>
        report.Enlist(Writers(), timeoutMs, isFirstWord);

    /// <inheritdoc cref="ISessionBranch.TakeBackAsync"/>
    public async ValueTask<Refusal?> TakeBackAsync(CancellationToken cancellation)
    {
        for (int i = 0; i < _branches.Count; i++)
        {
            if (_branches[i] is ISessionBranch { MustBeTakenBack: true } session
                && await session.TakeBackAsync(cancellation).ConfigureAwait(false) is { } why)
            {
                return why;
            }
        }

        return null;
    }

    /// <summary>Prepares all, side by side; null when nothing stands against committing, else why.</summary>
    /// <param name="history">Learns of a branch that has changed nothing.</param>
    /// <param name="databases">Those of the whole action, for the history.</param>
    /// <param name="asksFirst">True: a branch that has only read is ended without a PREPARE.</param>
    /// <param name="cancellation">Ends the wait.</param>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public async ValueTask<Refusal?> PrepareAsync(
        ReadOnlyHistory? history, string databases, bool asksFirst, CancellationToken cancellation)
    {
        Refusal? why = EndedByApplication ?? await TakeBackAsync(cancellation).ConfigureAwait(false);
        if (why is not null)
        {
            return why; // the rollback reports the damage
        }

        List<(ApplicationBranch Named, BranchEnd End)>? over = null;
        _ready.Clear();
        IApplicationBranch[] asked = [.. _branches];
        Task<ApplicationVote>[] votes = StartAll(
            static (branch, how) => branch.VoteAsync(how.asksFirst, how.cancellation), (asksFirst, cancellation));
        await WhenAll(votes).ConfigureAwait(false);
        _branches.Clear();
        for (int i = 0; i < asked.Length; i++)
        {
            (IApplicationBranch branch, ApplicationVote vote) = (asked[i], await votes[i].ConfigureAwait(false));
            switch (vote.Kind)
            {
                case ApplicationVoteKind.Ready:
                    _branches.Add(branch);
                    _ready.Add(Named(branch, vote.Note));
                    break;
                case ApplicationVoteKind.NoChange:
                    break;
                case ApplicationVoteKind.Refused:
                    why ??= vote.Why;
                    (over ??= []).Add((Named(branch, branch.Note), BranchEnd.RolledBack));
                    break;
                default:
                    // It may be prepared: the manager watches until its backend is gone, and rolls it back.
                    why ??= vote.Why;
                    await branch.LeaveAsync().ConfigureAwait(false);
                    (Unanswered ??= new()).Add(branch);
                    (over ??= []).Add((Named(branch, branch.Note), BranchEnd.HandedOver));
                    break;
            }
        }

        why ??= AreOwn ? null : report.Check(_ready);
        if (KeepFailed is null)
        {
            report.TellOver(over ?? Enumerable.Empty<(ApplicationBranch, BranchEnd)>());
        }
        else
        {
            over?.ForEach(failed => KeepFailed(failed.Named.Branch, failed.End));
        }

        if (why is null && _branches.Count < asked.Length)
        {
            history?.Seen(databases);
        }

        return why;
    }

    /// <summary>Names the prepared branches; the question for the decision follows in the same flush.</summary>
    public void TellPrepared(bool namesCaller = false) => report.TellPrepared(_ready, namesCaller);

    /// <summary>Commits what is prepared, side by side; returns what could not be done as decided.</summary>
    public ValueTask<IReadOnlyList<Damage>> CommitAsync(AtomicAction action) =>
        HasLocks || Aside is ISessionBranch { LockedAt: not null }
            ? CommitWithLocksAsync(action)
            : EndAsync(DoneOutcome.Committed, StartEnds(commits: true));

    /// <summary>Undoes all, side by side.</summary>
    public ValueTask<IReadOnlyList<Damage>> RollbackAsync() =>
        EndAsync(DoneOutcome.RolledBack, StartEnds(commits: false));

    /// <summary>
    /// Rolls back for want of a decision. Null: somebody else had ended all of them before, as it was decided.
    /// </summary>
    /// <returns>True: the decision was commit.</returns>
    public async Task<bool?> RollbackPresumedAsync()
    {
        (ApplicationBranch, BranchEnd End)[] ends = await TakeEndsAsync(
            StartAll(static (branch, _) => RollbackAsync(branch), 0)).ConfigureAwait(false);
        report.TellOver(ends.Where(e => e.End.Outcome == DoneOutcome.HandedOver));
        return ends.Any(e => e.End.Outcome == DoneOutcome.Committed) ? true
            : ends.Any(e => e.End is { Outcome: DoneOutcome.RolledBack, WasGone: false }) ? false
            : null;

        // A switchover that cuts off the deciding database often cuts off the others too.
        static async Task<BranchEnd> RollbackAsync(IApplicationBranch branch)
        {
            BranchEnd end = await branch.EndAsync(commits: false).ConfigureAwait(false);
            return end.Outcome == DoneOutcome.HandedOver && branch is ISessionBranch session
                ? await session.RollbackAgainAsync().ConfigureAwait(false)
                : end;
        }
    }

    /// <summary>Whoever decided cannot be asked now: the manager does, and ends what is prepared.</summary>
    public void LeaveToManager() => report.TellOver(_branches.Select(b => (Latest(b), BranchEnd.HandedOver)));

    /// <summary>The outcome cannot be learnt here: what is prepared is left to the manager.</summary>
    public async Task AbandonAsync()
    {
        foreach (IApplicationBranch branch in _branches)
        {
            await branch.LeaveAsync().ConfigureAwait(false);
        }

        _branches.Clear();
    }

    private async ValueTask<IReadOnlyList<Damage>> CommitWithLocksAsync(AtomicAction action)
    {
        IApplicationBranch[] prepared = [.. _branches];
        try
        {
            return await EndAsync(DoneOutcome.Committed, LockOrder.StartCommits(prepared, action))
                .ConfigureAwait(false);
        }
        finally
        {
            await LockOrder.ReleaseAsync(Aside, prepared, action.Client).ConfigureAwait(false);
        }
    }

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    private async ValueTask<IReadOnlyList<Damage>> EndAsync(DoneOutcome decided, Task<BranchEnd>[] calls)
    {
        Task all = WhenAll(calls);
        if (Overdue is var (after, clock))
        {
            await all.WaitAsync(after, clock).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (!all.IsCompleted)
            {
                report.TellCommitted(_ready);
            }
        }

        await all.ConfigureAwait(false);
        return report.TellEnds(
            await TakeEndsAsync(calls).ConfigureAwait(false), decided, isCommitted: decided == DoneOutcome.Committed);
    }

    private static Task WhenAll(Task[] calls) => calls is [Task only] ? only : Task.WhenAll(calls);

    private bool DecidesForAll(IDecidingBranch decider)
    {
        foreach (IApplicationBranch branch in _branches)
        {
            if (branch != decider && !branch.IsReadOnly && !decider.DecidesFor(branch))
            {
                return false;
            }
        }

        return true;
    }

    private Task<BranchEnd>[] StartEnds(bool commits) =>
        StartAll(static (branch, commits) => branch.EndAsync(commits), commits);

    /// <summary>The calls run in parallel. None of them throws.</summary>
    private Task<T>[] StartAll<TState, T>(Func<IApplicationBranch, TState, Task<T>> call, TState state)
    {
        Task<T>[] calls = new Task<T>[_branches.Count];
        for (int i = 0; i < calls.Length; i++)
        {
            calls[i] = call(_branches[i], state);
        }

        return calls;
    }

    /// <summary>Waits for the ends, and removes the branches.</summary>
    private async ValueTask<(ApplicationBranch, BranchEnd)[]> TakeEndsAsync(Task<BranchEnd>[] calls)
    {
        var ends = new (ApplicationBranch, BranchEnd)[calls.Length];
        for (int i = 0; i < calls.Length; i++)
        {
            BranchEnd end = await calls[i].ConfigureAwait(false);
            ends[i] = (Latest(_branches[i]), end);
        }

        _branches.Clear();
        return ends;
    }

    /// <summary>With what its database said when it was prepared: by that the manager finds out its end.</summary>
    private ApplicationBranch Latest(IApplicationBranch branch)
    {
        foreach (ApplicationBranch ready in _ready)
        {
            if (ready.Branch == branch.Branch)
            {
                return ready;
            }
        }

        return Named(branch, branch.Note);
    }

    private List<ApplicationBranch> Writers()
    {
        List<ApplicationBranch> writers = new(_branches.Count);
        foreach (IApplicationBranch branch in _branches)
        {
            if (!branch.IsReadOnly)
            {
                writers.Add(Named(branch, branch.Note));
            }
        }

        return writers;
    }

    private static ApplicationBranch Named(IApplicationBranch branch, string note) =>
        new(branch.Database, branch.Branch, note);
}
