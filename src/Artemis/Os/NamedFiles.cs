using System.Buffers.Binary;
using Microsoft.Win32.SafeHandles;

namespace Ccr.Artemis;

/// <summary>
/// What is done to files by their names, whatever octets these have: the base library knows names in UTF-8 alone, and
/// would do it to another file.
/// </summary>
internal static class NamedFiles
{
    private const int BufferOctets = 1 << 16;
    private const int CopyOctets = 1 << 20;
    private const int EntryHead = 19; // of struct dirent64: before the name
    private const uint AllRights = 0x1FF;

    [ThreadStatic]
    private static byte[]? s_entries;

    /// <summary>What a symbolic link leads to; null: it is none.</summary>
    internal static string? LinkTarget(string path)
    {
        byte[] target = new byte[BufferOctets];
        nint length = Libc.readlink(path, target, target.Length);
        return length < 0 ? null : FileNames.Read(target.AsSpan(0, (int)length));
    }

    /// <summary>Makes a folder in one that is there.</summary>
    internal static void MakeFolder(string path) =>
        Succeeds(Libc.mkdir(path, AllRights), "The folder was not made");

    internal static void RemoveFolder(string path) =>
        Succeeds(Libc.rmdir(path), "The folder was not removed");

    internal static void Remove(string path) => Succeeds(Libc.unlink(path), "It was not removed");

    internal static void SetRights(string path, long rights) =>
        Succeeds(Libc.chmod(path, (uint)rights), "Its rights were not set");

    /// <summary>False: it is in another file system, or not there.</summary>
    internal static bool TryRename(string from, string to) =>
        Libc.rename(from, to) == 0;

    /// <summary>False: it is in another file system, or not there.</summary>
    internal static bool TryLink(string from, string to) =>
        Libc.link(from, to) == 0;

    /// <summary>Both names lead to the other's file or folder afterwards.</summary>
    internal static void Exchange(string one, string other) => Succeeds(
        Libc.renameat2(Libc.AtFdCwd, one, Libc.AtFdCwd, other, 2),
        $"It did not change places with '{other}'");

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

    internal static void Copy(SafeFileHandle from, SafeFileHandle to)
    {
        byte[] buffer = new byte[CopyOctets];
        long at = 0;
        for (int read; (read = RandomAccess.Read(from, buffer, at)) > 0; at += read)
        {
            RandomAccess.Write(to, buffer.AsSpan(0, read), at);
        }
    }

    /// <summary>The names of what is in a folder.</summary>
    internal static List<string> Inside(string folder)
    {
        using SafeFileHandle open = Folder.Open(folder);
        return Inside(open, folder);
    }

    private static List<string> Inside(SafeFileHandle open, string folder)
    {
        List<string> names = [];
        byte[] entries = s_entries ??= new byte[BufferOctets];
        for (nint got; (got = Libc.getdents64(open, entries, entries.Length)) != 0;)
        {
            Succeeds((int)got, $"The folder '{folder}' was not read");
            for (int at = 0; at < got; at += BinaryPrimitives.ReadUInt16LittleEndian(entries.AsSpan(at + 16)))
            {
                ReadOnlySpan<byte> name = entries.AsSpan(at + EntryHead);
                names.Add(FileNames.Read(name[..name.IndexOf((byte)0)]));
            }
        }

        names.RemoveAll(name => name is "." or "..");
        return names;
    }

    /// <summary>All that is in a folder, and in those inside; links are not followed.</summary>
    internal static List<(string Path, FileState State)> AllIn(string folder)
    {
        List<(string Path, FileState State)> all = [];
        AddAllIn(folder, all);
        return all;
    }

    private static void AddAllIn(string folder, List<(string Path, FileState State)> all)
    {
        using SafeFileHandle open = Folder.Open(folder);
        foreach (string name in Inside(open, folder))
        {
            if (FileState.Under(open, name) is not { } state)
            {
                continue; // it is gone
            }

            all.Add((Path.Combine(folder, name), state));
            if (state.IsFolder)
            {
                AddAllIn(all[^1].Path, all);
            }
        }
    }

    /// <summary>Removes a folder and all that is in it.</summary>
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
