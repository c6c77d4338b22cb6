using Ccr.FileServer.Redo;
using Ccr.Resources.Files.Locks;
using Ccr.Resources.Files.Store;
using Microsoft.Win32.SafeHandles;

namespace Ccr.Resources.Files.Redo;

/// <summary>How far an image could be applied.</summary>
/// <param name="Damages">A sentence for each file that another program changed; those are left as they are.</param>
internal sealed record ApplyResult(IReadOnlyList<(RedoEntry Entry, string Text)> Damages);

/// <summary>
/// Carries out a forced image, in place and under the action's locks (SEM-20). It may be cut short at any point and
/// done again. A file whose base is another is never overwritten: that is heuristic damage.
/// </summary>
internal sealed class RedoApplier(
    RootFolder root, FileLockTable locks, NewName names, DiskThreads disk, Action<FaultPoint> fault,
    FileWriter writer)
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
            if (entry.Kind is RedoKind.Delete or RedoKind.Recreate)
            {
                using SafeFileHandle? folder = root.OpenParent(entry.Path);
                CommitNeeds.CheckRemovable(folder, entry.Path);
            }

            if (entry.IsNew)
            {
                _newFiles.Reserve(image.Key, entry);
            }
            else if (entry is { Kind: RedoKind.Write, Stamp: null }) // a reservation would change the file's time
            {
                foreach (RedoRange range in entry.Ranges)
                {
                    Disk.Reserve(owner.Held[entry.Path.Text].File!, range.Offset, range.Length, WholePath(entry));
                }
            }
        }

        fault(FaultPoint.SpaceReserved);
    }

    /// <summary>Gives back what <see cref="Reserve"/> set aside.</summary>
    internal void Unreserve(RedoImage image, LockOwner owner)
    {
        foreach (RedoEntry entry in image.Entries)
        {
            if (entry.Kind == RedoKind.Write && entry.Length > entry.BaseSize
                && owner.Held.GetValueOrDefault(entry.Path.Text)?.File is { } file
                && FileStat.Of(file) is var stat && stat.Size == entry.BaseSize
                && (stat.Reserved >= stat.Size + PageOctets || stat.Reserved < stat.Size))
            {
                Disk.SetLength(file, stat.Size, WholePath(entry));
            }
            else if (entry.IsNew)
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
    /// <param name="ownUntilNs">Only a change before this time can be one of that try.</param>
    /// <param name="begin">Called after the checks, before the first change.</param>
    internal async Task<ApplyResult> ApplyAsync(
        RedoImage image, LockOwner owner, bool recovered, long ownUntilNs, Action begin)
    {
        if (recovered && ownUntilNs == long.MinValue)
        {
            LinkAgain(image);
        }

        List<(RedoEntry Entry, string Text)> damages = [];
        List<(RedoEntry Entry, bool Write)> sound = [];
        foreach (RedoEntry entry in image.Entries)
        {
            (BaseState state, string? damage) = Check(image, entry, owner.Held[entry.Path.Text], ownUntilNs);
            if (damage is null)
            {
                sound.Add((entry, state == BaseState.Unapplied));
            }
            else
            {
                damages.Add((entry, damage));
            }
        }

        KeepSources(image, sound, damages);
        fault(FaultPoint.BeforeApply);
        begin();
        foreach (RedoEntry entry in sound.Where(one => !one.Write).Select(one => one.Entry)
            .Concat(damages.Select(one => one.Entry).Where(one => one.From is null)).Where(one => one.IsNew))
        {
            _newFiles.Remove(image.Key, entry.Path);
        }

        await WriteInPlaceAsync(sound, owner).ConfigureAwait(true);
        await ChangeNamesAsync(image, sound, owner, recovered, damages).ConfigureAwait(true);
        return new ApplyResult([.. damages.Select(one => one.Entry.From is null ? one : (one.Entry,
            $"{one.Text} The moved file may also be at '{NewFiles.PathOf(image.Key, one.Entry.Path)}'."))]);
    }

    /// <summary>A file that cannot be moved to its new path stays at the old one.</summary>
    private static void KeepSources(
        RedoImage image, List<(RedoEntry Entry, bool Write)> sound, List<(RedoEntry Entry, string Text)> damages)
    {
        for (int i = 0; i < damages.Count; i++)
        {
            if (image.SourceOf(damages[i].Entry) is { } source && sound.Remove((source, true)))
            {
                damages.Add((source, $"'{source.Path}' was left as it is."));
            }
        }
    }

    /// <summary>A one-phase decision may be durable without the links to its moved files.</summary>
    private void LinkAgain(RedoImage image)
    {
        foreach (RedoEntry entry in image.Entries.Where(entry => entry.From is not null))
        {
            try
            {
                _newFiles.Reserve(image.Key, entry);
            }
            catch (StoreRefusedException)
            {
                // A directory has become something else. The check reports that.
            }
        }
    }

    /// <summary>
    /// Another program may have put a file of the same content in the promised one's place, from a backup for example:
    /// then that one is updated, under a lock as well.
    /// </summary>
    private (BaseState State, string? Damage) Check(RedoImage image, RedoEntry entry, LockedFile file, long ownUntilNs)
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

        (BaseState State, string? Damage) found = new BaseCheck(root, image, entry, file, ownUntilNs).Run();
        return isLocked || found.State == BaseState.Damaged ? found : throw new IOException(
            $"Another process has locked '{entry.Path}', which has replaced the prepared file.");
    }

    /// <summary>
    /// A file that seems to have its new content is written too. After a failed flush, the system's cache has content
    /// that no later flush writes. All are written before the first is forced, so that they can be forced together.
    /// </summary>
    private async Task WriteInPlaceAsync(List<(RedoEntry Entry, bool Write)> sound, LockOwner owner)
    {
        List<(SafeFileHandle File, string Name)> written = [];
        foreach ((RedoEntry entry, bool isUnapplied) in sound)
        {
            if ((entry.Kind == RedoKind.Write || (entry is { IsNew: true, From: null } && !isUnapplied))
                && owner.Held[entry.Path.Text].File is { } file)
            {
                foreach (RedoRange range in entry.Ranges)
                {
                    int half = range.Length / 2 / PageOctets * PageOctets;
                    writer.WriteAt(file, range.Offset, range.Content.Span[..half], WholePath(entry));
                    fault(FaultPoint.HalfApplied);
                    writer.WriteAt(file, range.Offset + half, range.Content.Span[half..], WholePath(entry));
                }

                if (entry.Length < entry.BaseSize)
                {
                    Disk.SetLength(file, entry.Length, WholePath(entry));
                }

                written.Add((file, entry.Path.Text));
                fault(FaultPoint.BetweenApplies);
            }
        }

        fault(FaultPoint.FilesWritten);
        await ForceAsync(written).ConfigureAwait(true);
        fault(FaultPoint.FilesForced);
    }

    /// <summary>A new file is whole, flushed and locked before it has its name, so a reader finds all of it.</summary>
    private async Task ChangeNamesAsync(
        RedoImage image, List<(RedoEntry Entry, bool Write)> sound, LockOwner owner, bool recovered,
        List<(RedoEntry Entry, string Text)> damages)
    {
        Dictionary<string, SafeFileHandle> folders = new(StringComparer.Ordinal);
        Dictionary<string, SafeFileHandle> created = new(StringComparer.Ordinal);
        List<(RedoEntry Entry, SafeFileHandle Folder)> changes = [];
        try
        {
            foreach ((RedoEntry entry, bool write) in sound.Where(one => one.Entry.Kind != RedoKind.Write))
            {
                if (FolderOf(entry, folders, recovered, damages) is { } folder && write)
                {
                    changes.Add((entry, folder));
                    if (entry.IsNew)
                    {
                        Fill(entry, created[entry.Path.Text] = NewFiles.Open(image.Key, entry.Path, folder));
                    }
                }
            }

            await ForceAsync([.. changes.Where(one => one.Entry is { IsNew: true, From: null })
                .Select(one => (created[one.Entry.Path.Text], one.Entry.Path.Text))]).ConfigureAwait(true);
            foreach ((RedoEntry entry, SafeFileHandle folder) in changes.Where(it => it.Entry.Kind != RedoKind.Create))
            {
                Folder.Remove(folder, entry.Path.Name);
                fault(FaultPoint.FileNamed);
            }

            if (image.HasMoves)
            {
                // A start could not lock a file under both of its names.
                await ForceFoldersAsync(folders).ConfigureAwait(true);
            }

            foreach ((RedoEntry entry, SafeFileHandle folder) in changes.Where(one => one.Entry.IsNew))
            {
                if (GiveName(image.Key, entry, folder, created[entry.Path.Text], owner))
                {
                    created.Remove(entry.Path.Text);
                }
                else
                {
                    damages.Add((entry, BaseCheck.Appeared(entry)));
                }

                fault(FaultPoint.FileNamed);
            }

            await ForceFoldersAsync(folders).ConfigureAwait(true);
            fault(FaultPoint.FoldersForced);
        }
        finally
        {
            folders.Values.Concat(created.Values).ToList().ForEach(handle => handle.Dispose());
        }
    }

    private Task ForceFoldersAsync(Dictionary<string, SafeFileHandle> folders) =>
        disk.ForEachAsync(folders.ToList(), one => Folder.ForceIfKnown(one.Value, one.Key));

    private SafeFileHandle? FolderOf(
        RedoEntry entry, Dictionary<string, SafeFileHandle> open, bool recovered,
        List<(RedoEntry Entry, string Text)> damages)
    {
        string name = entry.Path.Text[..^entry.Path.Name.Length];
        try
        {
            SafeFileHandle? folder = open.GetValueOrDefault(name)
                ?? (entry.IsNew ? root.MakeParent(entry.Path, forcesAll: recovered) : root.OpenParent(entry.Path));
            return folder is null ? null : open[name] = folder;
        }
        catch (StoreRefusedException noFolder)
        {
            damages.Add((entry, noFolder.Message));
            return null;
        }
    }

    /// <summary>The file is not emptied first, because that would give back the space that was set aside.</summary>
    private void Fill(RedoEntry entry, SafeFileHandle file)
    {
        if (entry.From is not null)
        {
            return;
        }

        writer.WriteAt(file, 0, entry.Ranges[0].Content.Span, WholePath(entry));
        if (FileStat.Of(file).Size > entry.Length)
        {
            Disk.SetLength(file, entry.Length, WholePath(entry));
        }
    }

    /// <summary>True if the file has its name. It belongs to the lock table then.</summary>
    private bool GiveName(BranchKey key, RedoEntry entry, SafeFileHandle folder, SafeFileHandle file, LockOwner owner)
    {
        if (entry.From is { } from && owner.Held[from.Text] is { File: { } old } source
            && FileStat.Of(old).Inode == FileStat.Of(file).Inode)
        {
            locks.Adopt(source, null); // its lock passes to the new path
        }

        _ = OsLock.TryTake(file);
        bool isGiven = _newFiles.GiveName(key, entry, folder, file);
        if (isGiven)
        {
            locks.Adopt(owner.Held[entry.Path.Text], file);
        }

        return isGiven;
    }

    private string WholePath(RedoEntry entry) => Path.Combine(root.FilePathText, entry.Path.Text);

    private Task ForceAsync(List<(SafeFileHandle File, string Name)> files) => disk.ForEachAsync(files, one =>
    {
        writer.Force(one.File, one.Name);
        Interlocked.Increment(ref _fileForces);
    });
}
