using Ccr.Client;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.Artemis;

/// <summary>
/// Admits one transaction at a time to a group (SEM-21). <see cref="GroupBranches"/> holds it from Begin to the
/// outcome. A periodic transaction yields to another until it starts its checkpoint.
/// </summary>
internal sealed class CheckpointLock(TimeSpan timeout, TimeProvider time)
{
    /// <summary>
    /// Marks each refusal that is only about this lock. The tag is part of the protocol: such a refusal may come from
    /// the backup or from a part, it has no code of its own, and released nodes look for the tag.
    /// </summary>
    private const string BusyTag = "(SEM-21)";

    private readonly Lock _lock = new();
    private readonly HashSet<(AtomicActionId Action, BranchId Branch)> _branches = [];
    private BranchContext? _holder;
    private bool _yields;
    private AtomicActionId? _lastHolder;
    private TaskCompletionSource? _direct;
    private TaskCompletionSource _free = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>The transaction that works at the group now; null: none does.</summary>
    internal AtomicActionId? Holder
    {
        get
        {
            lock (_lock)
            {
                return _holder?.Action;
            }
        }
    }

    /// <summary>Whether a refusal, from any node, only says that another transaction had the lock.</summary>
    internal static bool IsBusy(string refusal) => refusal.Contains(BusyTag, StringComparison.Ordinal);

    /// <summary>Acquires the lock. Returns a refusal after the timeout.</summary>
    internal async Task<Refusal?> EnterAsync(BranchContext branch, bool periodic, CancellationToken cancellation)
    {
        Refusal? refusal = await AwaitTurnAsync(branch, periodic, cancellation).ConfigureAwait(false);
        if (refusal is not null || Volatile.Read(ref _direct)?.Task is not { } direct)
        {
            return refusal;
        }

        await direct.WaitAsync(timeout, time, cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (direct.IsCompleted)
        {
            return null;
        }

        Leave(branch);
        return new Refusal(RefusalCode.Resource, $"Another checkpoint has locked this group. Try again {BusyTag}.");
    }

    /// <summary>Acquires the lock for a direct commit, unless another transaction has had it since this one.</summary>
    internal bool TryEnterDirect(AtomicActionId agreedIn)
    {
        lock (_lock)
        {
            bool isFree = _holder is null && agreedIn.Equals(_lastHolder);
            _direct = isFree ? new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously) : null;
            return isFree;
        }
    }

    internal void LeaveDirect() => Interlocked.Exchange(ref _direct, null)?.SetResult();

    private async Task<Refusal?> AwaitTurnAsync(BranchContext branch, bool periodic, CancellationToken cancellation)
    {
        DateTimeOffset until = time.GetUtcNow() + timeout;
        while (true)
        {
            Task free;
            BranchContext holder;
            lock (_lock)
            {
                if (_holder is null || _holder.Action.Equals(branch.Action))
                {
                    _holder ??= branch;
                    _lastHolder = branch.Action;
                    _yields = periodic;
                    _branches.Add((branch.Action, branch.Branch));
                    return null;
                }

                holder = _holder;
                free = _free.Task;
            }

            TimeSpan left = until - time.GetUtcNow();
            if (periodic || left <= TimeSpan.Zero)
            {
                return Busy(holder.Action);
            }

            AskToYield(holder, branch.Action);
            await free.WaitAsync(left, time, cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            cancellation.ThrowIfCancellationRequested();
        }
    }

    /// <summary>The branch begins to take its checkpoint: it yields no more.</summary>
    internal void MarkWorking(BranchContext branch)
    {
        lock (_lock)
        {
            if (_holder is not null && _holder.Action.Equals(branch.Action))
            {
                _yields = false;
            }
        }
    }

    /// <summary>The branch is over.</summary>
    internal void Leave(BranchContext branch)
    {
        lock (_lock)
        {
            if (_branches.Remove((branch.Action, branch.Branch)) && _branches.Count == 0)
            {
                Free();
            }
        }
    }

    /// <summary>
    /// A transaction of the server's own waits for a backup that is given up. Nothing else belongs to it, and a restart
    /// takes the highest committed checkpoint: so others need not wait for its end.
    /// </summary>
    internal void Abandon(AtomicActionId action)
    {
        lock (_lock)
        {
            if (_holder is not null && _holder.Action.Equals(action))
            {
                _branches.Clear();
                Free();
            }
        }
    }

    private static Refusal Busy(AtomicActionId holder) => new(
        RefusalCode.Resource,
        $"Another transaction, {holder}, has locked this group. Try again when it has ended {BusyTag}.");

    private void Free()
    {
        _holder = null;
        _free.SetResult();
        _free = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
    }

    private void AskToYield(BranchContext holder, AtomicActionId next)
    {
        lock (_lock)
        {
            if (_holder != holder || !_yields)
            {
                return;
            }

            _yields = false;
        }

        holder.Refuse(new Refusal(RefusalCode.Resource, $"The periodic checkpoint yields to {next} {BusyTag}."));
    }
}
