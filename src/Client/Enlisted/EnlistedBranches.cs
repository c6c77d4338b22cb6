using Ccr.Protocol.Messages;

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

    /// <summary>The names of their databases.</summary>
    public string Databases => string.Join(' ', _branches.Select(b => b.Database));

    /// <inheritdoc cref="IRegisteredBranch.IsRecovered"/>
    public bool AreRecovered => _branches.TrueForAll(b => b.IsReadOnly || b is IRegisteredBranch { IsRecovered: true });

    /// <summary>Set once a database has decided to commit: the manager hears of a second phase that is late.</summary>
    public Func<Task, Task<bool>>? IsOverdueAsync { get; set; }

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
            if (branch is IDecidingBranch { IsReadOnly: false } decider
                && _branches.TrueForAll(b => b == branch || b.IsReadOnly || decider.DecidesFor(b)))
            {
                return decider;
            }
        }

        return null;
    }

    /// <summary>It is ended by itself, apart from the others.</summary>
    public void SetAside(IApplicationBranch branch) => _branches.Remove(Aside = branch);

    /// <summary>Tells the manager of the branches that it does not know yet; nothing is waited for.</summary>
    public void Enlist(int timeoutMs, bool isFirstWord = false) =>
        report.Enlist(_branches.Where(b => !b.IsReadOnly).Select(b => Named(b, b.Note)), timeoutMs, isFirstWord);

    /// <summary>Prepares all, side by side; null when nothing stands against committing, else why.</summary>
    public async Task<Refusal?> PrepareAsync(CancellationToken cancellation)
    {
        Refusal? why = EndedByApplication;
        if (why is not null)
        {
            return why; // the rollback reports the damage
        }

        List<(ApplicationBranch, BranchEnd)> over = [];
        _ready.Clear();
        (IApplicationBranch, ApplicationVote)[] votes = await SideBySideAsync(
            branch => branch.VoteAsync(cancellation)).ConfigureAwait(false);
        _branches.Clear();
        foreach ((IApplicationBranch branch, ApplicationVote vote) in votes)
        {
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
                    over.Add((Named(branch, branch.Note), BranchEnd.RolledBack));
                    break;
                default:
                    // It may be prepared: the manager watches until its backend is gone, and rolls it back.
                    why ??= vote.Why;
                    await branch.LeaveAsync().ConfigureAwait(false);
                    over.Add((Named(branch, branch.Note), BranchEnd.HandedOver));
                    break;
            }
        }

        report.TellOver(over);
        return why;
    }

    /// <summary>Names the prepared branches; the question for the decision follows in the same flush.</summary>
    public void TellPrepared() => report.TellPrepared(_ready);

    /// <summary>Commits what is prepared, side by side; returns what could not be done as decided.</summary>
    public Task<IReadOnlyList<Damage>> CommitAsync() => EndAsync(DoneOutcome.Committed);

    /// <summary>Undoes all, side by side.</summary>
    public Task<IReadOnlyList<Damage>> RollbackAsync() => EndAsync(DoneOutcome.RolledBack);

    /// <summary>
    /// Rolls back for want of a decision. Null: somebody else had ended all of them before, as it was decided.
    /// </summary>
    /// <returns>True: the decision was commit.</returns>
    public async Task<bool?> RollbackPresumedAsync()
    {
        (IApplicationBranch, BranchEnd End)[] ends = await SideBySideAsync(
            static branch => branch.EndAsync(commits: false)).ConfigureAwait(false);
        _branches.Clear();
        report.TellOver(Named(ends).Where(e => e.End.Outcome == DoneOutcome.HandedOver));
        return ends.Any(e => e.End.Outcome == DoneOutcome.Committed) ? true
            : ends.Any(e => e.End is { Outcome: DoneOutcome.RolledBack, WasGone: false }) ? false
            : null;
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

    private async Task<IReadOnlyList<Damage>> EndAsync(DoneOutcome decided)
    {
        Task<(IApplicationBranch, BranchEnd)[]> ending = SideBySideAsync(
            branch => branch.EndAsync(commits: decided == DoneOutcome.Committed));
        if (IsOverdueAsync is { } isOverdue && await isOverdue(ending).ConfigureAwait(false))
        {
            report.TellCommitted(_ready);
        }

        (IApplicationBranch, BranchEnd)[] ends = await ending.ConfigureAwait(false);
        _branches.Clear();
        return report.TellEnds([.. Named(ends)], decided, isCommitted: decided == DoneOutcome.Committed);
    }

    private async Task<(IApplicationBranch, T)[]> SideBySideAsync<T>(Func<IApplicationBranch, ValueTask<T>> call)
    {
        // All are started before the first is waited for.
        ValueTask<T>[] calls = [.. _branches.Select(call)];
        var results = new (IApplicationBranch, T)[calls.Length];
        for (int i = 0; i < calls.Length; i++)
        {
            results[i] = (_branches[i], await calls[i].ConfigureAwait(false));
        }

        return results;
    }

    private IEnumerable<(ApplicationBranch Branch, BranchEnd End)> Named(
        IEnumerable<(IApplicationBranch Branch, BranchEnd End)> ends) => ends.Select(e => (Latest(e.Branch), e.End));

    /// <summary>With what its database said when it was prepared: by that the manager finds out its end.</summary>
    private ApplicationBranch Latest(IApplicationBranch branch) =>
        _ready.Find(ready => ready.Branch == branch.Branch) ?? Named(branch, branch.Note);

    private static ApplicationBranch Named(IApplicationBranch branch, string note) =>
        new(branch.Database, branch.Branch, note);
}
