using Ccr.Client;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.Samples.CounterServer;

/// <summary>
/// A resource manager: a counter that transactions add to, and that never falls below zero. Every change is first
/// written to the journal, and then applied in memory. A restart replays the journal through <see cref="Apply"/>.
/// </summary>
internal sealed class Counter : IBranchResource, IDisposable
{
    private const string BelowZero = "The counter would fall below zero.";

    private readonly Lock _lock = new(); // Different branches are called in parallel.
    private readonly Journal _journal;

    // Prepared branches, and one-phase commits that the manager has not acknowledged yet.
    private readonly Dictionary<string, Entry> _pending = [];

    public Counter(string path)
    {
        _journal = new Journal(path, Apply);
        Write(new Entry(Step.Start));
    }

    /// <summary>The committed value.</summary>
    public long Value { get; private set; }

    /// <summary>The number of starts. The manager uses it to tell this process from an earlier one.</summary>
    public long Starts { get; private set; }

    /// <summary>The last manager that this Server has worked with.</summary>
    public ManagerIdentity? ManagerSeen { get; private set; }

    /// <summary>Stores the manager durably. Null clears it, after the node has got a new log.</summary>
    public void SetManagerSeen(ManagerIdentity? manager)
    {
        lock (_lock)
        {
            Write(manager is null ? new Entry(Step.ManagerCleared) : Entry.Of(Step.ManagerSeen, manager));
        }
    }

    /// <summary>A request changes only its branch, in memory. A crash before the vote rolls the branch back.</summary>
    public void Add(BranchContext branch, int amount)
    {
        lock (_lock)
        {
            branch.Tag = ((long?)branch.Tag ?? 0) + amount;
        }
    }

    /// <summary>Recovery: the manager answers each of these with a commit, a rollback or a forget.</summary>
    public IReadOnlyList<FoundBranch> Found()
    {
        lock (_lock)
        {
            return [.. _pending.Values.Select(entry => entry.ToFound())];
        }
    }

    /// <summary>Phase one. Everything that the commit needs must be durable before the vote.</summary>
    public ValueTask<BranchVote> PrepareAsync(BranchContext branch, CancellationToken cancellation) =>
        new(TryAccept(Entry.Of(Step.Prepare, branch)) ? BranchVote.Ready : BranchVote.Refuse(BelowZero));

    /// <summary>Phase two. It may be called again after a crash: a branch that is not pending has committed.</summary>
    public ValueTask<BranchEnd> CommitAsync(BranchContext branch, CancellationToken cancellation)
    {
        WriteIfPending(Entry.Of(Step.Commit, branch));
        return new(BranchEnd.Committed);
    }

    /// <summary>A branch that was never prepared has left nothing to undo.</summary>
    public ValueTask<BranchEnd> RollbackAsync(BranchContext branch, CancellationToken cancellation)
    {
        WriteIfPending(Entry.Of(Step.Rollback, branch));
        return new(BranchEnd.RolledBack);
    }

    /// <summary>The only branch of its transaction decides by itself, and keeps the outcome until Forget.</summary>
    public ValueTask<BranchEnd> CommitOnePhaseAsync(BranchContext branch, CancellationToken cancellation) =>
        new(TryAccept(Entry.Of(Step.CommitOnePhase, branch))
            ? BranchEnd.Committed
            : new BranchEnd(DoneOutcome.RolledBack, BelowZero));

    public ValueTask ForgetAsync(BranchContext branch, CancellationToken cancellation)
    {
        WriteIfPending(Entry.Of(Step.Forget, branch));
        return ValueTask.CompletedTask;
    }

    public void Dispose() => _journal.Dispose();

    /// <summary>
    /// A prepared branch must be able to commit, so what it subtracts stays reserved. That is this resource's lock. The
    /// replay of the journal takes it again, before any new branch is admitted.
    /// </summary>
    private bool TryAccept(Entry entry)
    {
        lock (_lock)
        {
            if (_pending.ContainsKey(entry.Key))
            {
                return true; // a repeated call
            }

            long reserved = _pending.Values.Where(e => e is { Step: Step.Prepare, Amount: < 0 }).Sum(e => -e.Amount);
            if (Value - reserved + entry.Amount < 0)
            {
                return false;
            }

            Write(entry);
            return true;
        }
    }

    private void WriteIfPending(Entry entry)
    {
        lock (_lock)
        {
            if (_pending.ContainsKey(entry.Key))
            {
                Write(entry);
            }
        }
    }

    private void Write(Entry entry)
    {
        _journal.Append(entry);
        Apply(entry);
    }

    private void Apply(Entry entry)
    {
        switch (entry.Step)
        {
            case Step.Start:
                Starts++;
                break;
            case Step.ManagerSeen:
                ManagerSeen = entry.ToManager();
                break;
            case Step.ManagerCleared:
                ManagerSeen = null;
                break;
            case Step.Prepare:
                _pending[entry.Key] = entry;
                break;
            case Step.CommitOnePhase:
                _pending[entry.Key] = entry;
                Value += entry.Amount;
                break;
            case Step.Commit:
                Value += _pending[entry.Key].Amount;
                _pending.Remove(entry.Key);
                break;
            case Step.Rollback or Step.Forget:
                _pending.Remove(entry.Key);
                break;
        }
    }
}
