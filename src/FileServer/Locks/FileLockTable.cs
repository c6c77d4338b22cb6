using Ccr.Protocol.Messages;
using Ccr.Resources.Files.Store;
using Microsoft.Win32.SafeHandles;

namespace Ccr.Resources.Files.Locks;

/// <summary>
/// The locks of all actions (SEM-20): first a fair queue for each file among our own actions, then the operating
/// system's locks against other processes. No thread waits: a waiter is an entry in a queue with a jittered limit,
/// and a file that another process holds is tried again by a timer (SEM-12).
/// </summary>
internal sealed partial class FileLockTable : IDisposable
{
    private static readonly TimeSpan PollDelayMin = TimeSpan.FromMilliseconds(2);
    private static readonly TimeSpan PollDelayMax = TimeSpan.FromMilliseconds(50);

    private readonly Lock _gate = new();
    private readonly Dictionary<string, LockedFile> _files = new(FileName.Comparer);
    private readonly FileLocker _locker;
    private readonly TimeProvider _time;
    private readonly WaitLimit _limit;
    private readonly LockedFilesLimit _filesMax;
    private bool _disposed;

    internal FileLockTable(RootFolder root, TimeProvider time, WaitLimit limit, LockedFilesLimit filesMax)
    {
        _locker = new FileLocker(root);
        _time = time;
        _limit = limit;
        _filesMax = filesMax;
    }

    /// <summary>Files that are locked or waited for.</summary>
    internal int Count
    {
        get
        {
            lock (_gate)
            {
                return _files.Count;
            }
        }
    }

    /// <summary>
    /// Takes a lock for an action, or strengthens the one that it has. Past the limit the request is the victim: it
    /// is refused as a deadlock, and the text names the file and who holds it.
    /// </summary>
    /// <param name="owner">The action.</param>
    /// <param name="path">The file; it need not exist.</param>
    /// <param name="mode">Shared or exclusive.</param>
    /// <param name="bounded">False: wait without a limit (recovery, where nobody can be refused).</param>
    internal ValueTask<LockedFile> AcquireAsync(LockOwner owner, FilePath path, LockMode mode, bool bounded = true)
    {
        LockWaiter waiter;
        lock (_gate)
        {
            ObjectDisposedException.ThrowIf(_disposed, this);
            RefuseReleased(owner);
            bool upgrade = owner.Held.TryGetValue(path.Text, out LockedFile? file);
            if (upgrade && file!.Holders[owner] >= mode)
            {
                return new ValueTask<LockedFile>(file);
            }

            file ??= Entry(owner, path);
            if (WaiterOf(owner, file) is { } earlier)
            {
                return AcquireAfterAsync(earlier, mode);
            }

            waiter = Enqueue(new LockWaiter(owner, file, mode, upgrade, bounded));
            Pump(file);
            if (!waiter.Done.Task.IsCompleted && bounded)
            {
                BeginWait(waiter);
            }
        }

        return new ValueTask<LockedFile>(waiter.Done.Task);
    }

    /// <summary>Lets go of everything that an action holds and waits for, for good.</summary>
    internal void ReleaseAll(LockOwner owner)
    {
        lock (_gate)
        {
            owner.Released = true;
            LockWaiter[] waiting = [.. owner.Waiting];
            foreach (LockWaiter waiter in waiting)
            {
                Blame(waiter);
                Refuse(waiter, new StoreRefusedException(
                    RefusalCode.WrongState,
                    $"Transaction {owner.Action} ended while a request waited for '{waiter.File.Path}'."));
            }

            foreach (LockedFile file in owner.Held.Values)
            {
                file.Holders.Remove(owner);
                DropClaim(file);
            }

            foreach (LockedFile file in waiting.Select(waiter => waiter.File).Concat(owner.Held.Values).Distinct())
            {
                Pump(file);
            }

            owner.Held.Clear();
        }
    }

    /// <summary>The action's files are now prepared; those who wait for them are told so.</summary>
    internal void MarkInDoubt(LockOwner owner)
    {
        lock (_gate)
        {
            owner.InDoubt = true;
        }
    }

    /// <summary>
    /// For an exclusive holder: takes the file that its path names by now, where another program replaced the locked
    /// one.
    /// </summary>
    /// <returns>False while another process has locked that one.</returns>
    internal bool Follow(LockedFile file)
    {
        if (!file.IsForeign && _locker.Names(file))
        {
            return true;
        }

        lock (_gate)
        {
            return _locker.TryFollow(file);
        }
    }

    /// <summary>A file that an exclusive holder created, and locked already, takes the entry's place.</summary>
    internal void Adopt(LockedFile file, SafeFileHandle? created)
    {
        lock (_gate)
        {
            FileLocker.Close(file);
            file.File = created;
            file.Writable = true;
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        lock (_gate)
        {
            _disposed = true;
            foreach (LockedFile file in _files.Values)
            {
                file.Poll?.Dispose();
                foreach (LockWaiter waiter in file.Queue)
                {
                    waiter.Limit?.Dispose();
                    waiter.Done.TrySetException(new StoreRefusedException(
                        RefusalCode.Stopping, "The file Server is stopping: retry as a new transaction later."));
                }

                FileLocker.Close(file);
            }

            _files.Clear();
        }
    }

    private static void RefuseReleased(LockOwner owner)
    {
        if (owner.Released)
        {
            throw new StoreRefusedException(
                RefusalCode.WrongState, $"Transaction {owner.Action} has ended at this Server.");
        }
    }

    private LockedFile Entry(LockOwner owner, FilePath path)
    {
        if (owner.Held.Count >= FileLimits.FilesPerActionMax)
        {
            throw new StoreRefusedException(
                RefusalCode.Limit,
                $"Transaction {owner.Action} has locked {FileLimits.FilesPerActionMax} files here, which is the limit: "
                + "split it into several transactions.");
        }

        if (_files.TryGetValue(path.Text, out LockedFile? file))
        {
            return file;
        }

        if (_files.Count >= _filesMax.Files)
        {
            throw new StoreRefusedException(
                RefusalCode.RetryLater,
                $"{_filesMax.Files} files are locked at this Server, which is the limit{_filesMax.Reason}: retry "
                + "later.");
        }

        file = new LockedFile(path);
        _files.Add(path.Text, file);
        return file;
    }

    /// <summary>Serves the queue of a file as far as it goes, and forgets the file when nobody is left.</summary>
    private void Pump(LockedFile file)
    {
        if (file.Holders.Count == 0)
        {
            FileLocker.Close(file);
        }

        while (file.Queue.First?.Value is { } waiter
            && (waiter.IsForName ? TryPass(waiter) : TryServe(file, waiter)))
        {
        }

        if (file.Holders.Count == 0 && file.Queue.Count == 0 && _files.Remove(file.Path.Text))
        {
            file.Poll?.Dispose();
        }
    }

    /// <summary>True when the waiter has left the queue.</summary>
    private bool TryServe(LockedFile file, LockWaiter waiter)
    {
        try
        {
            switch (TryLock(file, waiter))
            {
                case OsLockResult.Taken:
                    Grant(file, waiter);
                    return true;
                case OsLockResult.Lost:
                    Refuse(waiter, new StoreRefusedException(
                        RefusalCode.Deadlock,
                        $"Another process took '{waiter.File.Path}' while transaction {waiter.Owner.Action} upgraded "
                        + "its shared lock to an exclusive one: retry it as a new transaction."));
                    return true;
                default:
                    return false;
            }
        }
        catch (Exception failure) when (failure is StoreRefusedException or IOException)
        {
            if (file.Holders.Count == 0)
            {
                FileLocker.Close(file);
            }

            if (!waiter.Bounded && failure is StoreRefusedException { Refusal.Code: RefusalCode.NotPermitted })
            {
                // Recovery: something that is no file stands in its place. Nobody else of ours gets it meanwhile.
                Grant(file, waiter);
                return true;
            }

            Refuse(waiter, failure as StoreRefusedException
                ?? new StoreRefusedException(RefusalCode.Resource, failure.Message));
            return true;
        }
    }

    private OsLockResult TryLock(LockedFile file, LockWaiter waiter)
    {
        bool alone = file.Holders.Count == (waiter.Upgrade ? 1 : 0);
        if (!alone)
        {
            bool joins = !waiter.Upgrade && waiter.Mode == LockMode.Shared && file.HeldAs == LockMode.Shared;
            return joins ? OsLockResult.Taken : OsLockResult.Busy;
        }

        if (waiter.Upgrade)
        {
            RefuseOwnLink(waiter); // first, because an upgrade that fails may lose the shared lock
        }

        OsLockResult result = waiter.Upgrade ? _locker.TryUpgrade(file) : _locker.TryOpen(file, waiter.Mode);
        if (result == OsLockResult.Busy)
        {
            RefuseOwnLink(waiter);
            SchedulePoll(file);
        }

        return result;
    }
}
