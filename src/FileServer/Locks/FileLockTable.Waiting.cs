using Ccr.Protocol.Messages;
using Ccr.Resources.Files.Store;

namespace Ccr.Resources.Files.Locks;

/// <summary>How a request comes to wait, and how its wait ends.</summary>
internal sealed partial class FileLockTable
{
    /// <summary>For each prepared transaction, how many requests wait for its files.</summary>
    internal List<KeyValuePair<LockOwner, int>> CountWaiters()
    {
        lock (_gate)
        {
            return
            [
                .. _files.Values.SelectMany(file => file.Holders.Keys, (file, holder) => (holder, file.Queue.Count))
                    .Where(held => held.holder.InDoubt)
                    .AggregateBy(held => held.holder, 0, (sum, held) => sum + held.Count),
            ];
        }
    }

    private static LockWaiter? WaiterOf(LockOwner owner, LockedFile file) =>
        file.Queue.Count == 0 ? null : owner.Waiting.Find(waiter => waiter.File == file);

    /// <summary>A transaction has one place in a file's queue. With two, it would wait for its own lock.</summary>
    private async ValueTask<LockedFile> AcquireAfterAsync(LockWaiter earlier, LockMode mode)
    {
        await earlier.Done.Task.ConfigureAwait(false);
        return await AcquireAsync(earlier.Owner, earlier.File.Path, mode).ConfigureAwait(false);
    }

    private static LockWaiter Enqueue(LockWaiter waiter)
    {
        LockedFile file = waiter.File;
        if (file.Queue.Count >= FileLimits.WaitersPerFileMax)
        {
            throw new StoreRefusedException(
                RefusalCode.RetryLater,
                $"{FileLimits.WaitersPerFileMax} requests wait for '{file.Path}', which is the limit: retry later.");
        }

        waiter.Owner.Waiting.Add(waiter);

        // Who holds the file already goes first: whoever waits for the file waits for it in any case.
        waiter.Place = waiter.Upgrade ? file.Queue.AddFirst(waiter) : file.Queue.AddLast(waiter);
        return waiter;
    }

    private void BeginWait(LockWaiter waiter)
    {
        if (WaitCycle.Closes(waiter))
        {
            Blame(waiter);
            Refuse(waiter, new StoreRefusedException(
                RefusalCode.Deadlock,
                $"Transaction {waiter.Owner.Action} would deadlock waiting for '{waiter.File.Path}', held by "
                + $"{waiter.File.HeldBy(waiter.Owner)}: retry it as a new transaction."));
            Pump(waiter.File);
            return;
        }

        waiter.LimitLength = _limit.Next();
        waiter.Limit = _time.CreateTimer(
            state => OnLimit((LockWaiter)state!), waiter, waiter.LimitLength, Timeout.InfiniteTimeSpan);
    }

    private void OnLimit(LockWaiter waiter)
    {
        lock (_gate)
        {
            if (waiter.Done.Task.IsCompleted)
            {
                return;
            }

            Blame(waiter);
            string holder = InTheWayOf(waiter.File).HeldBy(waiter.Owner);
            Refuse(waiter, new StoreRefusedException(
                RefusalCode.Deadlock,
                $"Transaction {waiter.Owner.Action} waited {waiter.LimitLength.TotalMilliseconds:F0} ms for "
                + $"'{waiter.File.Path}', held by {holder}: retry it as a new transaction."));
            Pump(waiter.File);
        }
    }

    private static void Grant(LockedFile file, LockWaiter waiter)
    {
        file.Holders[waiter.Owner] = file.HeldAs = waiter.Mode;
        file.PollDelay = default;
        waiter.Owner.Held[file.Path.Text] = file;
        Leave(waiter);
        waiter.Done.SetResult(file);
    }

    private static void Refuse(LockWaiter waiter, StoreRefusedException refusal)
    {
        Leave(waiter);
        waiter.Done.SetException(refusal);
    }

    private static void Leave(LockWaiter waiter)
    {
        if (waiter.Place is { } place)
        {
            waiter.File.Queue.Remove(place);
            waiter.Place = null;
        }

        waiter.Owner.Waiting.Remove(waiter);
        waiter.Limit?.Dispose();
    }

    private void SchedulePoll(LockedFile file)
    {
        TimeSpan doubled = file.PollDelay * 2;
        file.PollDelay = doubled < PollDelayMin ? PollDelayMin : doubled > PollDelayMax ? PollDelayMax : doubled;
        file.Poll ??= _time.CreateTimer(
            state => OnPoll((LockedFile)state!), file, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        file.Poll.Change(file.PollDelay, Timeout.InfiniteTimeSpan);
    }

    private void OnPoll(LockedFile file)
    {
        lock (_gate)
        {
            if (!_disposed && file.Queue.Count > 0)
            {
                Pump(file);
            }
        }
    }
}
