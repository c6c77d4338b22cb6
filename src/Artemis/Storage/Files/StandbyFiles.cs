using Ccr.Protocol;
using Microsoft.Win32.SafeHandles;

namespace Ccr.Artemis.Storage.Files;

/// <summary>
/// A backup's ready copies of the larger files below --files. A failover or a switchover renames each into its place,
/// and writes only what has changed since. Until then nothing below --files is touched, because the primary may share
/// that directory. What the copies contain is known only to this object, so a crash cannot leave a wrong one in use.
/// </summary>
internal sealed class StandbyFiles(GroupFolder folder) : IDisposable
{
    /// <summary>A smaller file is written about as fast as it is renamed.</summary>
    internal const long BytesLeast = 64 << 10;

    private const long DiskReserve = 512L << 20;

    private readonly Lock _lock = new();
    private readonly Dictionary<FileKey, Copy> _copies = [];
    private readonly HashSet<FileKey> _placed = [];
    private bool _isBegun;

    private string Root => Path.Combine(folder.Root, "standby");

    internal static bool Covers(FileVersion file, IReadOnlyList<string> directories) =>
        file.Size >= BytesLeast && !file.Flags.HasFlag(CaptureFlags.Unlinked)
        && directories.Any(directory => SystemPaths.IsIn(file.Path, directory));

    /// <summary>Brings the copies to the state of a checkpoint.</summary>
    internal void Update(
        IEnumerable<FileImage> files, SegmentStore segments, IReadOnlyList<string> directories,
        CancellationToken cancellation)
    {
        using Lock.Scope held = _lock.EnterScope();
        FileImage[] wanted = [.. files.Where(file => file.IsOrdinary && Covers(file.Version, directories))];
        long copied = wanted.Sum(file => _copies.GetValueOrDefault(file.Version.Key)?.State.Size ?? 0);

        // Checkpoints, and a failover without the copies, must still find room.
        if (FileSystems.FreeBytes(folder.Root) + copied < (2 * wanted.Sum(file => file.Version.Size)) + DiskReserve)
        {
            wanted = [];
        }

        if (!_isBegun && wanted.Length > 0)
        {
            Dispose(); // those of a backup that was killed
            NamedFiles.MakeFolder(Root);
            _isBegun = true;
        }

        foreach (FileKey gone in _copies.Keys.Except(wanted.Select(file => file.Version.Key)).ToArray())
        {
            _copies.Remove(gone);
            _ = Libc.unlink(PathOf(gone));
        }

        Array.ForEach(wanted, file => Update(file, segments, cancellation));
    }

    /// <summary>Like <see cref="FileRestore.FirstDifference"/>, if the file at the path was compared already.</summary>
    internal long? FirstDifference(FileImage file) =>
        _copies.GetValueOrDefault(file.Version.Key)?.Local is { } local && local.IsStillAt(file.Version.Path)
            ? Math.Min(local.FirstDifference, file.Version.Size)
            : null;

    /// <summary>Puts a file's copy at its path, and returns the blocks that are there now, or null.</summary>
    internal ReadOnlyMemory<PageEntry>? TryPlace(FileImage file)
    {
        string path = file.Version.Path;
        if (!_copies.Remove(file.Version.Key, out Copy? copy) || file.Version.Flags.HasFlag(CaptureFlags.Unlinked)
            || FileState.Under(copy.Path) != copy.State)
        {
            return null;
        }

        if (copy.Path == path)
        {
            _placed.Add(file.Version.Key);
            return copy.Blocks;
        }

        // Another user's file, or one with further names, is rewritten in place. Removing a large one takes time.
        if (copy.Path != PathOf(file.Version.Key)
            || (FileState.Under(path) is { } there
                && (there is not { IsPlain: true, Links: 1 } || there.Owner.User != Libc.geteuid()
                    || !NamedFiles.TryRename(path, copy.Path + ".old")))
            || !NamedFiles.TryRename(copy.Path, path))
        {
            return null;
        }

        _ = Libc.chmod(path, file.Version.Mode & FileRestore.PermissionBits);
        _placed.Add(file.Version.Key);
        return copy.Blocks;
    }

    /// <summary>No other process has a dirty page of such a file, so each write changes its times.</summary>
    internal bool HasPlaced(FileImage file) => _placed.Contains(file.Version.Key);

    /// <summary>Deletes the remaining copies, and the files that they have replaced.</summary>
    public void Dispose()
    {
        using Lock.Scope held = _lock.EnterScope();
        _copies.Clear();
        try
        {
            if (Directory.Exists(Root))
            {
                NamedFiles.RemoveTree(Root);
            }
        }
        catch (IOException)
        {
            // The next backup on this node removes them.
        }
    }

    private void Update(FileImage file, SegmentStore segments, CancellationToken cancellation)
    {
        FileVersion version = file.Version;
        string own = PathOf(version.Key);
        ReadOnlyMemory<PageEntry> blocks = file.Blocks.InOrder();
        _copies.Remove(version.Key, out Copy? before);
        before = before is not null && FileState.Under(before.Path) == before.State ? before : null;
        if (before is not null && (before.Path == own || before.Path == version.Path)
            && before.State.Size == version.Size
            && FileBlocks.Differences(before.Blocks.Span, blocks.Span, version.Size) is ([], []))
        {
            _copies[version.Key] = before;
            return;
        }

        LocalFile? local = before?.Local ?? LocalFile.Compare(file, cancellation);
        if (before is null && local?.State.Size == version.Size && local.FirstDifference == version.Size)
        {
            _copies[version.Key] = new Copy(version.Path, local.State, blocks, local);
        }
        else if (IsOnSameMount(version.Path))
        {
            using SafeFileHandle copy = Libc.OpenWithoutLock(
                own, Libc.OpenReadWrite | Libc.OpenCreate, (uint)(UnixFileMode.UserRead | UnixFileMode.UserWrite));
            ReadOnlyMemory<PageEntry>? known = before?.Path == own ? before.Blocks : (ReadOnlyMemory<PageEntry>?)null;
            FileBlocks.Write(copy, file, known, segments, cancellation);
            Disk.Force(copy, own); // or else the program's first flush would write all of it
            _copies[version.Key] = new Copy(own, FileState.Of(copy)!.Value, blocks, local);
        }
    }

    /// <summary>The kernel compares the mounts before it looks for the file.</summary>
    private bool IsOnSameMount(string path)
    {
        const int OtherMount = 18; // EXDEV
        string there = Path.Combine(NamedFiles.ExistingAbove(SystemPaths.ParentOf(path)), "none");
        return NamedFiles.TryRename(Path.Combine(Root, "none"), there) || Libc.LastError != OtherMount;
    }

    private string PathOf(FileKey key) => Path.Combine(Root, $"{key.Device:x}-{key.Inode:x}");

    /// <summary>A file with known blocks. It is the one at the program's path, if that had the right content.</summary>
    private sealed record Copy(string Path, FileState State, ReadOnlyMemory<PageEntry> Blocks, LocalFile? Local);

    /// <summary>What this machine has at the program's path, as after an earlier stay of the program.</summary>
    private sealed record LocalFile(FileState State, long FirstDifference)
    {
        /// <summary>Null if there is none, or if a change might not show in its time.</summary>
        internal static LocalFile? Compare(FileImage image, CancellationToken cancellation)
        {
            using SafeFileHandle? file = NamedFiles.OpenPlain(image.Version.Path, out FileState state);
            if (file is null || !FileClock.IsOver(state.ChangedNs, FileClock.NowNs)
                || !new FileSystems().DateByOurClock(state.Device, image.Version.Path, false))
            {
                return null;
            }

            Disk.Force(file, image.Version.Path); // a write to a dirty page of a mapping would not change the times
            List<PageEntry> has = [];
            ContentHash.Read(file, Math.Min(state.Size, image.Version.Size), (offset, _, hash) =>
            {
                cancellation.ThrowIfCancellationRequested();
                has.Add(new PageEntry((ulong)offset, hash, new PagePlace(1, 0)));
            });
            (List<PageEntry> bodies, List<long> holes) =
                FileBlocks.Differences([.. has], image.Blocks.InOrder().Span, image.Version.Size);
            return new LocalFile(
                state, holes.Concat(bodies.Take(1).Select(one => (long)one.Address)).Append(image.Version.Size).Min());
        }

        internal bool IsStillAt(string path) => FileState.Under(path) == State;
    }
}
