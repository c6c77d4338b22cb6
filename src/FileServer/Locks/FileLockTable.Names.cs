using Ccr.Protocol.Messages;
using Ccr.Resources.Files.Store;

namespace Ccr.Resources.Files.Locks;

/// <summary>
/// Conflicts between different paths. A new file is not on the disk before its commit, so it claims its name here: no
/// other new file may need that name as a directory, or be one of its directories. Hard links are the other case.
/// </summary>
internal sealed partial class FileLockTable
{
    private readonly SortedSet<string> _newNames = new(FileName.Comparer);

    /// <summary>Claims the name of a missing file for its exclusive holder.</summary>
    /// <returns>Null, or another transaction's new file that is in the way.</returns>
    /// <exception cref="StoreRefusedException">A new file of the same transaction is in the way.</exception>
    internal LockedFile? ClaimName(LockOwner owner, LockedFile file)
    {
        lock (_gate)
        {
            ObjectDisposedException.ThrowIf(_disposed, this);
            RefuseReleased(owner);
            if (RivalOf(file.Path) is not { } name)
            {
                Claim(file);
                return null;
            }

            return !owner.Held.ContainsKey(name) ? _files[name] : throw new StoreRefusedException(
                RefusalCode.NotPermitted,
                $"'{file.Path}' cannot be created, because this transaction creates the file '{name}'. One name "
                + "cannot be both a file and a directory.");
        }
    }

    /// <summary>Claims the names of a prepared branch's new files after a restart.</summary>
    internal void ClaimNamesAgain(LockOwner owner, IEnumerable<FilePath> paths)
    {
        lock (_gate)
        {
            foreach (FilePath path in paths)
            {
                Claim(owner.Held[path.Text]);
            }
        }
    }

    /// <summary>The transaction does not create the file after all.</summary>
    internal void FreeName(LockOwner owner, LockedFile file)
    {
        lock (_gate)
        {
            if (!_disposed && file.IsNew && file.Holders.ContainsKey(owner))
            {
                DropClaim(file);
                Pump(file);
            }
        }
    }

    /// <summary>Waits in the queue of a rival's new file, with the same limit and deadlock detection.</summary>
    internal ValueTask<LockedFile> WaitForNameAsync(LockOwner owner, LockedFile rival)
    {
        lock (_gate)
        {
            ObjectDisposedException.ThrowIf(_disposed, this);
            RefuseReleased(owner);
            if (!rival.IsNew || rival.Holders.ContainsKey(owner))
            {
                return new ValueTask<LockedFile>(rival);
            }

            if (WaiterOf(owner, rival) is not { } waiter)
            {
                waiter = new(owner, rival, LockMode.Shared, upgrade: false, bounded: true) { IsForName = true };
                BeginWait(Enqueue(waiter));
            }

            return new ValueTask<LockedFile>(waiter.Done.Task);
        }
    }

    /// <summary>True when a waiter for a name has left the queue.</summary>
    private static bool TryPass(LockWaiter waiter)
    {
        if (waiter.File.IsNew)
        {
            return false;
        }

        Leave(waiter);
        waiter.Done.SetResult(waiter.File);
        return true;
    }

    /// <summary>The operating system locks files and not names, so the transaction would wait for itself.</summary>
    private static void RefuseOwnLink(LockWaiter waiter)
    {
        if (waiter.Bounded && waiter.Owner.Held.Values.FirstOrDefault(waiter.File.IsLinkOf) is { } link)
        {
            throw new StoreRefusedException(
                RefusalCode.NotPermitted,
                $"'{waiter.File.Path}' and '{link.Path}' are hard links to one file. A transaction that changes it "
                + "must use only one of its names.");
        }
    }

    /// <summary>The entry whose holders a file's queue waits for: the file's own, or that of a hard link.</summary>
    private LockedFile InTheWayOf(LockedFile file) => file is { Holders.Count: 0, Stat.Links: > 1 }
        ? _files.Values.FirstOrDefault(file.IsLinkOf) ?? file
        : file;

    /// <summary>A new file above or below the path. '0' is the character after '/'.</summary>
    private string? RivalOf(FilePath path) => path.Folders().FirstOrDefault(_newNames.Contains)
        ?? (_newNames.GetViewBetween(path.Text + '/', path.Text + '0').Min is { } next && next[path.Text.Length] == '/'
            ? next
            : null);

    private void Claim(LockedFile file)
    {
        file.IsNew = true;
        _newNames.Add(file.Path.Text);
    }

    private void DropClaim(LockedFile file)
    {
        if (file.IsNew)
        {
            file.IsNew = false;
            _newNames.Remove(file.Path.Text);
        }
    }
}
