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
    RootFolder root, FileLockTable locks, NewName names, DiskThreads disk, Action<FaultPoint> fault)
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
            if (entry.Kind == RedoKind.Write && entry.Length > entry.BaseSize
                && owner.Held.GetValueOrDefault(entry.Path.Text)?.File is { } file
                && FileStat.Of(file) is var stat && stat.Size == entry.BaseSize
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
        _newFiles.ForceRemovals(image);
    }

    /// <summary>Applies all files of an image that can be applied, and forces them.</summary>
    /// <param name="image">The image, with its contents.</param>
    /// <param name="owner">The action, which holds all the files exclusively.</param>
    /// <param name="recovered">True after a restart: an earlier try may have been cut short.</param>
    internal async Task<ApplyResult> ApplyAsync(RedoImage image, LockOwner owner, bool recovered)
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
        await ForceInPlaceAsync(sound, owner).ConfigureAwait(true);
        await ChangeNamesAsync(image.Key, sound, owner, damages).ConfigureAwait(true);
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
                foreach (RedoRange range in entry.Ranges)
                {
                    int half = range.Length / 2 / PageOctets * PageOctets;
                    Disk.WriteAt(file, range.Offset, range.Content.Span[..half], WholePath(entry));
                    fault(FaultPoint.HalfApplied);
                    Disk.WriteAt(file, range.Offset + half, range.Content.Span[half..], WholePath(entry));
                }

                if (entry.Length < entry.BaseSize)
                {
                    Disk.SetLength(file, entry.Length, WholePath(entry));
                }

                fault(FaultPoint.BetweenApplies);
            }
        }

        fault(FaultPoint.FilesWritten);
    }

    /// <summary>All are written before the first is forced, so that the file system can force them together.</summary>
    private async Task ForceInPlaceAsync(List<(RedoEntry Entry, bool Write)> sound, LockOwner owner)
    {
        await ForceAsync([.. from one in sound
                             let file = owner.Held[one.Entry.Path.Text].File
                             where one.Entry.Kind != RedoKind.Delete && file is not null
                             select (file, one.Entry.Path.Text)]).ConfigureAwait(true);
        fault(FaultPoint.FilesForced);
    }

    /// <summary>A new file is whole, flushed and locked before it has its name, so a reader finds all of it.</summary>
    private async Task ChangeNamesAsync(
        BranchKey key, List<(RedoEntry Entry, bool Write)> sound, LockOwner owner, List<string> damages)
    {
        Dictionary<string, SafeFileHandle> folders = new(StringComparer.Ordinal);
        Dictionary<string, SafeFileHandle> created = new(StringComparer.Ordinal);
        List<(RedoEntry Entry, SafeFileHandle Folder)> changes = [];
        try
        {
            foreach ((RedoEntry entry, bool write) in sound.Where(one => one.Entry.Kind != RedoKind.Write))
            {
                if (FolderOf(entry, folders, damages) is { } folder && write)
                {
                    changes.Add((entry, folder));
                    if (entry.Kind == RedoKind.Create)
                    {
                        Fill(entry, created[entry.Path.Text] = NewFiles.Open(key, entry.Path, folder));
                    }
                }
            }

            await ForceAsync([.. created.Select(one => (one.Value, one.Key))]).ConfigureAwait(true);
            foreach ((RedoEntry entry, SafeFileHandle folder) in changes)
            {
                if (entry.Kind == RedoKind.Delete)
                {
                    Folder.Remove(folder, entry.Path.Name);
                }
                else if (GiveName(key, entry, folder, created[entry.Path.Text], owner))
                {
                    created.Remove(entry.Path.Text);
                }
                else
                {
                    damages.Add(BaseCheck.Appeared(entry));
                }

                fault(FaultPoint.FileNamed);
            }

            await disk.ForEachAsync(folders.ToList(), one => Folder.ForceIfKnown(one.Value, one.Key))
                .ConfigureAwait(true);
            fault(FaultPoint.FoldersForced);
        }
        finally
        {
            folders.Values.Concat(created.Values).ToList().ForEach(handle => handle.Dispose());
        }
    }

    private SafeFileHandle? FolderOf(RedoEntry entry, Dictionary<string, SafeFileHandle> open, List<string> damages)
    {
        string name = entry.Path.Text[..^entry.Path.Name.Length];
        try
        {
            SafeFileHandle? folder = open.GetValueOrDefault(name)
                ?? (entry.Kind == RedoKind.Create ? root.MakeParent(entry.Path) : root.OpenParent(entry.Path));
            return folder is null ? null : open[name] = folder;
        }
        catch (StoreRefusedException noFolder)
        {
            damages.Add(noFolder.Message);
            return null;
        }
    }

    /// <summary>The file is not emptied first, because that would give back the space that was set aside.</summary>
    private void Fill(RedoEntry entry, SafeFileHandle file)
    {
        Disk.WriteAt(file, 0, entry.Ranges[0].Content.Span, WholePath(entry));
        if (FileStat.Of(file).Size > entry.Length)
        {
            Disk.SetLength(file, entry.Length, WholePath(entry));
        }
    }

    /// <summary>True if the file has its name. It belongs to the lock table then.</summary>
    private bool GiveName(BranchKey key, RedoEntry entry, SafeFileHandle folder, SafeFileHandle file, LockOwner owner)
    {
        _ = OsLock.TryTake(file);
        bool isGiven = _newFiles.GiveName(key, entry.Path, folder, file);
        if (isGiven)
        {
            locks.Adopt(owner.Held[entry.Path.Text], file);
        }

        return isGiven;
    }

    private string WholePath(RedoEntry entry) => Path.Combine(root.FilePathText, entry.Path.Text);

    private Task ForceAsync(List<(SafeFileHandle File, string Name)> files) => disk.ForEachAsync(files, one =>
    {
        Disk.Force(one.File, one.Name);
        Interlocked.Increment(ref _fileForces);
    });
}
