using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.Resources.Files.Locks;

/// <summary>For operators: who holds which lock, who waits for it, and how many have failed on it.</summary>
internal sealed partial class FileLockTable
{
    /// <summary>One entry for each holder and path.</summary>
    internal List<HeldLock> HeldLocks()
    {
        lock (_gate)
        {
            ILookup<LockedFile, AtomicActionId> waiters = _files.Values.Where(file => file.Queue.Count > 0)
                .Select(file => (file.Queue, Locked: InTheWayOf(file)))
                .SelectMany(one => one.Queue, (one, waiter) => (one.Locked, waiter.Owner.Action))
                .ToLookup(one => one.Locked, one => one.Action);
            return [.. _files.Values.SelectMany(file => HeldLocksOf(file, [.. waiters[file]]))];
        }
    }

    private IEnumerable<HeldLock> HeldLocksOf(LockedFile file, AtomicActionId[] waiters)
    {
        HeldLock? common = null; // many readers share one list of waiters
        foreach (LockOwner holder in file.Holders.Keys)
        {
            common ??= new(holder.Action, file.Path.Text, file.HeldAs == LockMode.Exclusive, waiters);
            HeldLock held = common with { Holder = holder.Action };
            if (WaiterOf(holder, file) is not null)
            {
                held = held with { Waiters = [.. waiters.Where(one => !one.Equals(holder.Action))] };
            }

            yield return holder.Blocked?.GetValueOrDefault(file) is { Count: > 0 } failures
                ? held with
                {
                    Failed = failures.Count,
                    FailedForMs = (long)_time.GetElapsedTime(failures.Since).TotalMilliseconds,
                }
                : held;
        }
    }

    /// <summary>Counts a wait that ends without the lock against those who hold it.</summary>
    private void Blame(LockWaiter waiter)
    {
        LockedFile file = InTheWayOf(waiter.File);
        foreach (LockOwner holder in file.Holders.Keys.Where(holder => holder != waiter.Owner))
        {
            holder.Blocked ??= [];
            (long count, long since) = holder.Blocked.GetValueOrDefault(file, (0, _time.GetTimestamp()));
            holder.Blocked[file] = (count + 1, since);
        }
    }
}
