using System.Buffers.Binary;
using Microsoft.Win32.SafeHandles;

namespace Ccr.Artemis;

/// <summary>
/// File operations on paths in any encoding, for capture and restore. The base library handles only UTF-8 names, and
/// would act on another file.
/// </summary>
internal static class NamedFiles
{
    private const int BufferBytes = 1 << 16;
    private const int PathBytes = 4096;
    private const int CopyBytes = 1 << 20;
    private const int EntryHead = 19; // of struct dirent64: before the name
    private const uint AllRights = 0x1FF;
    private const int OwnersRights = 0x1C0;
    private const int NoSuchFile = 2; // ENOENT

    [ThreadStatic]
    private static byte[]? s_entries;

    /// <summary>What a symbolic link leads to; null: it is none.</summary>
    internal static string? LinkTarget(string path)
    {
        byte[] target = new byte[PathBytes];
        nint length = Libc.readlink(path, target, target.Length);
        return length < 0 ? null : FileNames.Read(target.AsSpan(0, (int)length));
    }

    /// <summary>Resolves the symbolic links in a full path, as far as it exists.</summary>
    internal static string RealPath(string path)
    {
        byte[] real = new byte[PathBytes];
        path = Path.TrimEndingDirectorySeparator(path);
        return path is not ['/', _, ..] ? path
            : Libc.realpath(path, real) != 0 ? FileNames.Read(real.AsSpan(0, Array.IndexOf(real, (byte)0)))
            : Path.Combine(RealPath(SystemPaths.ParentOf(path)), Path.GetFileName(path));
    }

    /// <summary>The nearest directory above a path that exists.</summary>
    internal static string ExistingAbove(string path) =>
        SystemPaths.ParentOf(path) is var above && (above == "/" || FileState.Behind(above) is { IsFolder: true })
            ? above
            : ExistingAbove(above);

    internal static bool Permits(string path, int access) =>
        Libc.faccessat(Libc.AtFdCwd, path, access, Libc.AtEffectiveUser) == 0;

    internal static void MakeSymbolicLink(string path, string target) =>
        Succeeds(Libc.symlink(target, path), $"The link '{path}' could not be created");

    /// <summary>Makes a directory in one that is there.</summary>
    internal static void MakeFolder(string path) =>
        Succeeds(Libc.mkdir(path, AllRights), "The directory could not be created");

    /// <summary>Makes a directory and those above it, where they are missing. This user has all rights.</summary>
    internal static void MakeFolders(string path, int rights = 0)
    {
        if (path == "/" || FileState.Behind(path) is not null)
        {
            return;
        }

        MakeFolders(SystemPaths.ParentOf(path));
        if (Libc.mkdir(path, OwnersRights) == 0)
        {
            _ = Libc.chmod(path, (uint)(rights | OwnersRights));
        }
        else if (Libc.LastError is var error && FileState.Behind(path) is null)
        {
            throw Libc.Error($"The directory '{path}' could not be created", error);
        }
    }

    /// <summary>False also where this user may not look.</summary>
    internal static bool IsMissing(string path) =>
        FileState.Under(path) is null && Libc.faccessat(Libc.AtFdCwd, path, 0, 0) != 0 && Libc.LastError == NoSuchFile;

    /// <summary>Opens a regular file for reading. Null if it is another kind, missing or unreadable.</summary>
    internal static SafeFileHandle? OpenPlain(string path, out FileState state)
    {
        state = FileState.Behind(path).GetValueOrDefault();
        SafeFileHandle? file = state.IsPlain
            ? Libc.OpenWithoutWaiting(Libc.AtFdCwd, path, Libc.OpenReadOnly, out _)
            : null;
        state = file is null ? state : FileState.Of(file).GetValueOrDefault();
        return file;
    }

    /// <summary>False on a file system that is mounted with noexec.</summary>
    internal static bool MayBeExecuted(SafeFileHandle file)
    {
        nint at = Libc.mmap(0, JacketProtocol.PageBytes, Libc.ProtRead | Libc.ProtExecute, Libc.MapPrivate, file, 0);
        return at != -1 && Libc.munmap(at, JacketProtocol.PageBytes) == 0;
    }

    internal static void RemoveFolder(string path) =>
        Succeeds(Libc.rmdir(path), "The directory could not be removed");

    internal static void Remove(string path) => Succeeds(Libc.unlink(path), "It could not be removed");

    internal static void SetRights(string path, long rights) =>
        Succeeds(Libc.chmod(path, (uint)rights), "Its permissions could not be set");

    /// <summary>False: it is in another file system, or not there.</summary>
    internal static bool TryRename(string from, string to) =>
        Libc.rename(from, to) == 0;

    /// <summary>False: it is in another file system, or not there.</summary>
    internal static bool TryLink(string from, string to) =>
        Libc.link(from, to) == 0;

    /// <summary>Both names lead to the other's file or directory afterwards.</summary>
    internal static void Exchange(string one, string other) => Succeeds(
        Libc.renameat2(Libc.AtFdCwd, one, Libc.AtFdCwd, other, 2),
        $"It could not be exchanged with '{other}'");

    /// <summary>Makes a new file, which holds what the other one holds, or nothing.</summary>
    internal static void Make(string path, string? like)
    {
        using SafeFileHandle to = Libc.OpenWithoutLock(
            path, Libc.OpenReadWrite | Libc.OpenCreate | Libc.OpenExclusive, 0x1B6);
        if (like is not null)
        {
            using SafeFileHandle from = Libc.OpenWithoutLock(like, Libc.OpenReadOnly, 0);
            Copy(from, to);
        }
    }

    internal static void Copy(SafeFileHandle from, SafeFileHandle to, long start = 0)
    {
        byte[] buffer = new byte[CopyBytes];
        long at = 0;
        for (int read; (read = RandomAccess.Read(from, buffer, start + at)) > 0; at += read)
        {
            RandomAccess.Write(to, buffer.AsSpan(0, read), at);
        }
    }

    /// <summary>The names of what is in a directory.</summary>
    internal static List<string> Inside(string folder)
    {
        using SafeFileHandle open = Folder.Open(folder);
        return Inside(open, folder);
    }

    private static List<string> Inside(SafeFileHandle open, string folder)
    {
        List<string> names = [];
        byte[] entries = s_entries ??= new byte[BufferBytes];
        for (nint got; (got = Libc.getdents64(open, entries, entries.Length)) != 0;)
        {
            Succeeds((int)got, $"The directory '{folder}' could not be read");
            for (int at = 0; at < got; at += BinaryPrimitives.ReadUInt16LittleEndian(entries.AsSpan(at + 16)))
            {
                ReadOnlySpan<byte> name = entries.AsSpan(at + EntryHead);
                names.Add(FileNames.Read(name[..name.IndexOf((byte)0)]));
            }
        }

        names.RemoveAll(name => name is "." or "..");
        return names;
    }

    /// <summary>All that is in a directory, and in those inside; links are not followed.</summary>
    /// <param name="folder">The directory.</param>
    /// <param name="skips">Given a subdirectory and its entries, tells whether to leave it out.</param>
    internal static List<(string Path, FileState State)> AllIn(
        string folder, Func<(string Path, FileState State), List<string>, bool>? skips = null)
    {
        List<(string Path, FileState State)> all = [];
        AddAllIn(folder, all, skips);
        return all;
    }

    private static void AddAllIn(
        string folder, List<(string Path, FileState State)> all, Func<(string, FileState), List<string>, bool>? skips)
    {
        using SafeFileHandle open = Folder.Open(folder);
        List<string> names = Inside(open, folder);
        if (all.Count > 0 && skips?.Invoke(all[^1], names) == true)
        {
            all.RemoveAt(all.Count - 1);
            return;
        }

        foreach (string name in names)
        {
            if (FileState.Under(open, name) is not { } state)
            {
                continue; // it is gone
            }

            all.Add((Path.Combine(folder, name), state));
            if (state.IsFolder)
            {
                AddAllIn(all[^1].Path, all, skips);
            }
        }
    }

    /// <summary>Removes a directory and all that is in it.</summary>
    internal static void RemoveTree(string folder)
    {
        foreach (string path in Inside(folder).Select(name => Path.Combine(folder, name)))
        {
            if (FileState.Under(path) is { IsFolder: true })
            {
                RemoveTree(path);
            }
            else
            {
                Remove(path);
            }
        }

        RemoveFolder(folder);
    }

    private static void Succeeds(int result, string failure)
    {
        if (result < 0)
        {
            throw Libc.Error(failure, Libc.LastError);
        }
    }
}
