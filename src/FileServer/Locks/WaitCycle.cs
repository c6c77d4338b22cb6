
namespace Ccr.Resources.Files.Locks;

/// <summary>
/// Finds deadlocks among this Server's own actions at once, where the wait limit would find them late. Deadlocks
/// that other nodes or processes take part in are the limit's. The search holds up all files, so that it passes each
/// waiter and each holder once, however many wait for one file.
/// </summary>
internal sealed class WaitCycle
{
    private readonly LockOwner _asker;
    private readonly Stack<LockWaiter> _open = new();
    private readonly HashSet<LockOwner> _met = [];
    private readonly HashSet<LockWaiter> _passed = [];
    private readonly HashSet<LockedFile> _filesPassed = [];

    private WaitCycle(LockWaiter waiter)
    {
        _asker = waiter.Owner;
        _open.Push(waiter);
    }

    /// <summary>True when the waiter waits, over others that wait, for an action that waits for its own.</summary>
    internal static bool Closes(LockWaiter waiter) => MayBeWaitedFor(waiter) && new WaitCycle(waiter).Find();

    /// <summary>Most actions hold nothing yet that somebody else wants: then nobody waits for them.</summary>
    private static bool MayBeWaitedFor(LockWaiter waiter) => waiter.Owner.Waiting.Count > 1
        || waiter.Owner.Held.Values.Any(file => file.Queue.Count > (file == waiter.File ? 1 : 0));

    private bool Find()
    {
        while (_open.TryPop(out LockWaiter? next))
        {
            if (IsHeldByAsker(next) || IsBehindAsker(next))
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Whoever else holds the file is looked at later.</summary>
    private bool IsHeldByAsker(LockWaiter waiter)
    {
        LockedFile file = waiter.File;
        if (waiter.Mode == LockMode.Shared && file.HeldAs == LockMode.Shared)
        {
            return false;
        }

        if (waiter.Owner != _asker && file.Holders.ContainsKey(_asker))
        {
            return true;
        }

        if (_filesPassed.Add(file))
        {
            foreach (LockOwner holder in file.Holders.Keys)
            {
                Meet(holder);
            }
        }

        return false;
    }

    /// <summary>Whoever else comes first in the queue is looked at later.</summary>
    private bool IsBehindAsker(LockWaiter waiter)
    {
        bool isAnothers = waiter.Owner != _asker;
        for (LinkedListNode<LockWaiter>? node = waiter.Place?.Previous; node is not null; node = node.Previous)
        {
            if (node.Value.Owner != _asker)
            {
                isAnothers = true;
            }
            else if (isAnothers)
            {
                return true;
            }

            if (!_passed.Add(node.Value))
            {
                return false;
            }

            Meet(node.Value.Owner);
        }

        return false;
    }

    private void Meet(LockOwner owner)
    {
        if (owner != _asker && _met.Add(owner))
        {
            owner.Waiting.ForEach(_open.Push);
        }
    }
}
