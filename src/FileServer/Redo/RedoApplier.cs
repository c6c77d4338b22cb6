using Ccr.Resources.Files.Locks;
using Ccr.Resources.Files.Store;
using Microsoft.Win32.SafeHandles;

namespace Ccr.Resources.Files.Redo;

/// <summary>How far an image could be applied.</summary>
/// <param name="Applied">Files that now are as the image wants them.</param>
/// <param name="Damages">A sentence for each file that another program changed; those are left as they are.</param>
internal sealed record ApplyResult(int Applied, IReadOnlyList<string> Damages);

/// <summary>
/// Carries out a forced image, in place and under the action's locks (SEM-20). It may be cut short at any point and
/// done again. A file whose base is another is never overwritten: that is heuristic damage.
/// </summary>
internal sealed class RedoApplier(
    RootFolder root, FileLockTable locks, NewName names, Action<FaultPoint> fault)
{
    private const int PageOctets = 4_096;

    private readonly NewFiles _newFiles = new(root, names);
    private long _fileForces;

    /// <summary>Forces of single files so far, for tests and figures.</summary>
    internal long FileForces => Interlocked.Read(ref _fileForces);

    /// <summary>
    /// Tries what commitment will need, and sets space aside for what it will write: what is refused now is refused
    /// before Ready is said.
    /// </summary>
    internal void Reserve(RedoImage image, LockOwner owner)
    {
        foreach (RedoEntry entry in image.Entries)
        {
            switch (entry.Kind)
            {
                case RedoKind.Write:
                    Disk.Reserve(owner.Held[entry.Path.Text].File!, entry.Length, WholePath(entry));
                    break;
                case RedoKind.Create:
                    _newFiles.Reserve(image.Key, entry);
                    break;
                default:
                    using (SafeFileHandle? folder = root.OpenParent(entry.Path))
                    {
                        CommitNeeds.CheckRemovable(folder, entry.Path);
                    }

                    break;
            }
        }
    }

    /// <summary>Gives back what <see cref="Reserve"/> set aside.</summary>
    internal void Unreserve(RedoImage image, LockOwner owner)
    {
        foreach (RedoEntry entry in image.Entries)
        {
            if (entry.Kind == RedoKind.Write && entry.Length > entry.Base.Size
                && owner.Held.GetValueOrDefault(entry.Path.Text)?.File is { } file
                && FileStat.Of(file) is var stat && stat.Size == entry.Base.Size
                && stat.Reserved >= stat.Size + PageOctets)
            {
                Disk.SetLength(file, stat.Size, WholePath(entry));
            }
            else if (entry.Kind == RedoKind.Create)
            {
                _newFiles.Remove(image.Key, entry.Path);
            }
        }

        _newFiles.RemoveFolders(image);
    }

    /// <summary>Applies all files of an image that can be applied, and forces them.</summary>
    /// <param name="image">The image, with its contents.</param>
    /// <param name="owner">The action, which holds all the files exclusively.</param>
    /// <param name="recovered">True after a restart: an earlier try may have been cut short.</param>
    internal ApplyResult Apply(RedoImage image, LockOwner owner, bool recovered)
    {
        List<string> damages = [];
        List<(RedoEntry Entry, bool Write)> sound = [];
        foreach (RedoEntry entry in image.Entries)
        {
            (BaseState state, string? damage) = Check(entry, owner.Held[entry.Path.Text], recovered);
            if (damage is null)
            {
                sound.Add((entry, state == BaseState.Unapplied));
            }
            else
            {
                damages.Add(damage);
            }

            if (entry.Kind == RedoKind.Create && state != BaseState.Unapplied)
            {
                _newFiles.Remove(image.Key, entry.Path);
            }
        }

        fault(FaultPoint.BeforeApply);
        WriteInPlace(sound, owner);
        ForceInPlace(sound, owner);
        ChangeNames(image.Key, sound, owner, damages);
        return new ApplyResult(image.Entries.Count - damages.Count, damages);
    }

    /// <summary>
    /// Another program may have put a file of the same content in the promised one's place, from a backup for example:
    /// then that one is updated, under a lock as well.
    /// </summary>
    private (BaseState State, string? Damage) Check(RedoEntry entry, LockedFile file, bool recovered)
    {
        bool isLocked;
        try
        {
            isLocked = entry.Kind == RedoKind.Create || locks.Follow(file);
        }
        catch (StoreRefusedException noFile)
        {
            return (BaseState.Damaged, $"{noFile.Message} It was left as it is.");
        }

        (BaseState State, string? Damage) found = new BaseCheck(root, entry, file, recovered).Run();
        return isLocked || found.State == BaseState.Damaged ? found : throw new IOException(
            $"Another process has locked '{entry.Path}', which has replaced the prepared file.");
    }

    private void WriteInPlace(List<(RedoEntry Entry, bool Write)> sound, LockOwner owner)
    {
        foreach ((RedoEntry entry, bool write) in sound)
        {
            if (entry.Kind == RedoKind.Write && write)
            {
                SafeFileHandle file = owner.Held[entry.Path.Text].File!;
                int half = entry.Length / 2 / PageOctets * PageOctets;
                Disk.WriteAt(file, 0, entry.Content.Span[..half], WholePath(entry));
                fault(FaultPoint.HalfApplied);
                Disk.WriteAt(file, half, entry.Content.Span[half..], WholePath(entry));
                if (entry.Length < entry.Base.Size)
                {
                    Disk.SetLength(file, entry.Length, WholePath(entry));
                }

                fault(FaultPoint.BetweenApplies);
            }
        }

        fault(FaultPoint.FilesWritten);
    }

    /// <summary>All are written before the first is forced, so that the file system can force them together.</summary>
    private void ForceInPlace(List<(RedoEntry Entry, bool Write)> sound, LockOwner owner)
    {
        foreach ((RedoEntry entry, _) in sound)
        {
            if (entry.Kind != RedoKind.Delete && owner.Held[entry.Path.Text].File is { } file)
            {
                Force(file, entry.Path.Text);
            }
        }

        fault(FaultPoint.FilesForced);
    }

    private void ChangeNames(
        BranchKey key, List<(RedoEntry Entry, bool Write)> sound, LockOwner owner, List<string> damages)
    {
        HashSet<string> forced = new(StringComparer.Ordinal);
        List<(SafeFileHandle Folder, string Name)> folders = [];
        try
        {
            foreach ((RedoEntry entry, bool write) in sound)
            {
                if (entry.Kind == RedoKind.Write)
                {
                    continue;
                }

                if (FolderOf(entry, damages) is not { } folder)
                {
                    continue;
                }

                folders.Add((folder, entry.Path.Text[..^entry.Path.Name.Length]));
                if (write && ChangeName(key, entry, folder, owner) is { } damage)
                {
                    damages.Add(damage);
                }

                fault(FaultPoint.FileNamed);
            }

            foreach ((SafeFileHandle folder, string name) in folders)
            {
                if (forced.Add(name))
                {
                    Folder.ForceIfKnown(folder, name);
                }
            }

            fault(FaultPoint.FoldersForced);
        }
        finally
        {
            folders.ForEach(folder => folder.Folder.Dispose());
        }
    }

    private SafeFileHandle? FolderOf(RedoEntry entry, List<string> damages)
    {
        try
        {
            return entry.Kind == RedoKind.Create ? root.MakeParent(entry.Path) : root.OpenParent(entry.Path);
        }
        catch (StoreRefusedException noFolder)
        {
            damages.Add(noFolder.Message);
            return null;
        }
    }

    private string? ChangeName(BranchKey key, RedoEntry entry, SafeFileHandle folder, LockOwner owner)
    {
        if (entry.Kind == RedoKind.Delete)
        {
            Folder.Remove(folder, entry.Path.Name);
            return null;
        }

        // Whole, forced and locked before it has its name: whoever opens it by name finds all of it, or waits. It is
        // not emptied first, because that would give back the space that was set aside.
        SafeFileHandle? file = NewFiles.Open(key, entry.Path, folder);
        try
        {
            Disk.WriteAt(file, 0, entry.Content.Span, WholePath(entry));
            if (FileStat.Of(file).Size > entry.Length)
            {
                Disk.SetLength(file, entry.Length, WholePath(entry));
            }

            Force(file, entry.Path.Text);
            _ = OsLock.TryTake(file);
            if (!_newFiles.GiveName(key, entry.Path, folder, file))
            {
                return BaseCheck.Appeared(entry);
            }

            locks.Adopt(owner.Held[entry.Path.Text], file);
            file = null;
            return null;
        }
        finally
        {
            file?.Dispose();
        }
    }

    private string WholePath(RedoEntry entry) => Path.Combine(root.FilePathText, entry.Path.Text);

    private void Force(SafeFileHandle file, string name)
    {
        Disk.Force(file, name);
        Interlocked.Increment(ref _fileForces);
    }
}
