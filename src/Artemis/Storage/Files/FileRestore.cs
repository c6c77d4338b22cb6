using Ccr.Artemis.Storage.Files;
using Ccr.Protocol;
using Microsoft.Win32.SafeHandles;

namespace Ccr.Artemis;

/// <summary>Restores the content of a checkpoint's files, before a restart launches the program.</summary>
internal static class FileRestore
{
    internal const int PermissionBits = 0xFFF;

    /// <summary>Restores all files of an image; tells where each capture of the head is to be opened now.</summary>
    /// <param name="image">The checkpoint.</param>
    /// <param name="segments">Where the blocks are.</param>
    /// <param name="folder">For files that have no name any more.</param>
    /// <param name="writtenNs">When the captures of the head were written last, in their order.</param>
    /// <param name="needsFlush">True for a path that later checkpoints may lack, once the program closes it.</param>
    /// <param name="standby">The copies that this node has made as the backup.</param>
    internal static Dictionary<int, string> All(
        CheckpointImage image, SegmentStore segments, string folder, IReadOnlyList<long>? writtenNs = null,
        Func<string, bool>? needsFlush = null, StandbyFiles? standby = null)
    {
        Dictionary<int, string> paths = [];
        foreach (FileImage file in image.Files.Values.Where(file => file.IsOrdinary))
        {
            FileVersion version = file.Version;
            string path = PathOf(version, folder);
            NamedFiles.MakeFolders(SystemPaths.ParentOf(path));
            if (version.Flags.HasFlag(CaptureFlags.Unlinked))
            {
                File.Delete(path);
            }

            long? written = version.Capture > 0 ? writtenNs?[version.Capture - 1] : null;
            if (version.Capture == 0 && IsForeignAndUnchanged(file))
            {
                continue;
            }

            One(file, segments, path, written, standby?.TryPlace(file), CancellationToken.None);
            if (version is { Capture: > 0, Flags: var flags } && !flags.HasFlag(CaptureFlags.Unlinked)
                && needsFlush?.Invoke(path) == true)
            {
                using SafeFileHandle restored = Libc.OpenWithoutLock(path, Libc.OpenReadOnly, 0);
                Disk.Force(restored, path);
            }

            if (version.Capture > 0)
            {
                paths[version.Capture] = path;
            }
        }

        return paths;
    }

    /// <summary>Where a file is restored. One without a name goes into a directory of the group.</summary>
    internal static string PathOf(FileVersion file, string folder) =>
        file.Flags.HasFlag(CaptureFlags.Unlinked) ? Path.Combine(folder, $"unlinked-{file.Capture}") : file.Path;

    /// <summary>A restart makes such a file writable for a moment.</summary>
    internal static bool IsOwnAndReadOnly(string path) => FileStat.Behind(path) is { } file
        && file.Owner == Libc.geteuid() && (file.Mode & (int)UnixFileMode.UserWrite) == 0;

    /// <summary>A file that this user may not write needs no restore while it has the checkpoint's content.</summary>
    internal static bool IsForeignAndUnchanged(FileImage image) =>
        image.Version is var version && !NamedFiles.Permits(version.Path, Libc.MayWrite)
        && !IsOwnAndReadOnly(version.Path) && NamedFiles.Permits(version.Path, Libc.MayRead)
        && FileState.Under(version.Path)?.Size == version.Size && FirstDifference(image) == version.Size;

    /// <summary>The offset of the first block in which the file at its path differs, or else the saved size.</summary>
    internal static long FirstDifference(FileImage image)
    {
        using SafeFileHandle? file = NamedFiles.OpenPlain(image.Version.Path, out _);
        long first = image.Version.Size;
        if (file is not null)
        {
            ContentHash.Read(file, image.Version.Size, (offset, _, hash) =>
                first = image.Blocks.TryGetValue((ulong)offset, out PageEntry saved) && saved.Hash == hash
                    ? first
                    : Math.Min(first, offset));
        }

        return first;
    }

    /// <summary>Writes a file anew, and gives it its name when it is whole.</summary>
    internal static void Anew(
        FileImage image, SegmentStore segments, string path, long? writtenNs = null,
        CancellationToken cancellation = default)
    {
        string fresh = Path.Combine(SystemPaths.ParentOf(path), $"{Guid.NewGuid():N}.fresh");
        NamedFiles.MakeFolders(SystemPaths.ParentOf(path));
        try
        {
            One(image, segments, fresh, writtenNs, null, cancellation);
            if (!NamedFiles.TryRename(fresh, path))
            {
                throw Libc.Error($"'{path}' cannot be restored", Libc.LastError);
            }
        }
        catch
        {
            _ = Libc.unlink(fresh);
            throw;
        }
    }

    private static void One(
        FileImage image, SegmentStore segments, string path, long? writtenNs, ReadOnlyMemory<PageEntry>? known,
        CancellationToken cancellation)
    {
        FileVersion version = image.Version;
        using SafeFileHandle file = Open(path, version.Mode);
        bool isChanged = FileBlocks.Write(file, image, known, segments, cancellation);
        if (isChanged || (writtenNs is not null && FileState.Of(file)?.WrittenNs != writtenNs))
        {
            _ = Libc.fchmod(file, version.Mode & PermissionBits); // a write takes setuid and setgid away
            FileTimes times = FileTimes.Changed(writtenNs ?? 0);
            _ = writtenNs is null ? 0 : Libc.futimens(file, ref times);
        }
    }

    private static SafeFileHandle Open(string path, uint mode)
    {
        try
        {
            int fd = Libc.openat(Libc.AtFdCwd, path, Libc.OpenReadWrite | Libc.OpenCloseOnExec, 0);
            if (fd >= 0)
            {
                return new SafeFileHandle(fd, ownsHandle: true);
            }

            if (IsOwnAndReadOnly(path))
            {
                NamedFiles.SetRights(path, (int)(UnixFileMode.UserRead | UnixFileMode.UserWrite));
            }

            SafeFileHandle made = Libc.OpenWithoutLock(
                path, Libc.OpenReadWrite | Libc.OpenCreate, mode & PermissionBits);
            _ = Libc.fchmod(made, mode & PermissionBits); // whatever the umask is
            return made;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new IOException(
                $"'{path}' cannot be restored ({Printable.Clause(e.Message)}). Give this user permission to write it.",
                e);
        }
    }
}
