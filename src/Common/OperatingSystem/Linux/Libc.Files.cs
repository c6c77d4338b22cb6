using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace Ccr.Os;

/// <summary>Files and their names.</summary>
internal static partial class Libc
{
    internal const int OpenReadOnly = 0;
    internal const int OpenReadWrite = 2;
    internal const int OpenCreate = 0x40;
    internal const int OpenExclusive = 0x80;
    internal const int OpenNoTerminal = 0x100;
    internal const int OpenCloseOnExec = 0x80000;

    internal const int AtNoFollow = 0x100;
    internal const int AtRemoveDirectory = 0x200;
    internal const int AtEffectiveUser = 0x200;
    internal const int AtEmptyPath = 0x1000;
    internal const int MayExecute = 1;
    internal const int MayRead = 4;
    internal const int MayWrite = 2;
    internal const uint RenameNoReplace = 1;
    internal const int StatxOctets = 256;
    internal const uint StatxBasic = 0x7FF;
    internal const uint StatxBirth = 0x800;
    internal const int FallocateKeepSize = 1;
    internal const int FallocatePunchHole = 2;
    internal const int SeekData = 3;
    internal const int SeekHole = 4;

    private const int OpenNonBlocking = 0x800;
    private const int SetStatusFlags = 4; // F_SETFL

    /// <summary>AT_FDCWD: a path is taken as it is, not as one in a folder.</summary>
    internal static SafeFileHandle AtFdCwd { get; } = new(-100, ownsHandle: false);

    /// <summary>O_DIRECTORY: fails where the path is no directory.</summary>
    internal static int OpenDirectory { get; } = OpenFlagsOn(RuntimeInformation.ProcessArchitecture).Directory;

    /// <summary>O_NOFOLLOW: fails where the path is a symbolic link.</summary>
    internal static int OpenNoFollow { get; } = OpenFlagsOn(RuntimeInformation.ProcessArchitecture).NoFollow;

    /// <summary>Those flags of open(2) whose numbers depend on the processor.</summary>
    internal static (int Directory, int NoFollow) OpenFlagsOn(Architecture processor) => processor switch
    {
        Architecture.Arm64 or Architecture.Arm or Architecture.Armv6 or Architecture.Ppc64le => (0x4000, 0x8000),
        _ => (0x10000, 0x20000),
    };

    /// <summary>Opens a file; null: the error says why not.</summary>
    internal static SafeFileHandle? Open(
        SafeFileHandle folder, string name, int flags, uint mode, out SystemError error)
    {
        int file;
        do
        {
            file = openat(folder, name, flags | OpenCloseOnExec, mode);
        }
        while (file < 0 && WasInterrupted);
        error = file < 0 ? SystemError.Last : default;
        return file < 0 ? null : new SafeFileHandle(file, ownsHandle: true);
    }

    /// <summary>
    /// Opens a path that may be a FIFO, without waiting for its other end. A regular file does not keep O_NONBLOCK,
    /// because RandomAccess of .NET 11 ignores the offset on a handle with that flag.
    /// </summary>
    internal static SafeFileHandle? OpenWithoutWaiting(
        SafeFileHandle folder, string name, int flags, out SystemError error)
    {
        SafeFileHandle? file = Open(folder, name, flags | OpenNonBlocking, 0, out error);
        if (file is null || !FileStat.Of(file).IsRegular || fcntl(file, SetStatusFlags, flags) == 0)
        {
            return file;
        }

        error = SystemError.Last;
        file.Dispose();
        return null;
    }

    /// <summary>
    /// Opens a file of another program's. The base library takes a lock (flock) on each file that it opens, whatever
    /// the sharing: it cannot open what the program has locked, and its lock would be seen by the program.
    /// </summary>
    internal static SafeFileHandle OpenWithoutLock(string path, int flags, uint mode) =>
        Open(AtFdCwd, path, flags, mode, out SystemError error) ?? throw error.As("it was not opened");

    [LibraryImport("libc", SetLastError = true, StringMarshallingCustomType = typeof(FileNames))]
    internal static partial int openat(SafeFileHandle folder, string name, int flags, uint mode);

    [LibraryImport("libc", SetLastError = true, StringMarshallingCustomType = typeof(FileNames))]
    internal static partial int mkdirat(SafeFileHandle folder, string name, uint mode);

    [LibraryImport("libc", SetLastError = true, StringMarshallingCustomType = typeof(FileNames))]
    internal static partial int unlinkat(SafeFileHandle folder, string name, int flags);

    [LibraryImport("libc", SetLastError = true, StringMarshallingCustomType = typeof(FileNames))]
    internal static partial int linkat(
        SafeFileHandle fromFolder, string from, SafeFileHandle toFolder, string to, int flags);

    [LibraryImport("libc", SetLastError = true, StringMarshallingCustomType = typeof(FileNames))]
    internal static partial int faccessat(SafeFileHandle folder, string name, int mode, int flags);

    [LibraryImport("libc", SetLastError = true, StringMarshallingCustomType = typeof(FileNames))]
    internal static partial int statfs(string path, ref byte result);

    [LibraryImport("libc", SetLastError = true, StringMarshallingCustomType = typeof(FileNames))]
    internal static partial int link(string from, string to);

    [LibraryImport("libc", SetLastError = true, StringMarshallingCustomType = typeof(FileNames))]
    internal static partial int rename(string from, string to);

    [LibraryImport("libc", SetLastError = true, StringMarshallingCustomType = typeof(FileNames))]
    internal static partial int chown(string path, uint user, uint group);

    [LibraryImport("libc", SetLastError = true, StringMarshallingCustomType = typeof(FileNames))]
    internal static partial int lchown(string path, uint user, uint group);

    [LibraryImport("libc", SetLastError = true)]
    internal static partial int fchmod(SafeFileHandle file, uint mode);

    [LibraryImport("libc", SetLastError = true)]
    internal static partial int futimens(SafeFileHandle file, ref FileTimes times);

    [LibraryImport("libc", SetLastError = true)]
    internal static partial long lseek(SafeFileHandle file, long offset, int whence);

    [LibraryImport("libc", SetLastError = true)]
    internal static partial int fsync(SafeFileHandle file);

    [LibraryImport("libc", SetLastError = true)]
    internal static partial int fdatasync(SafeFileHandle file);

    [LibraryImport("libc", SetLastError = true)]
    internal static partial int sync_file_range(SafeFileHandle file, long offset, long length, uint flags);

    [LibraryImport("libc", SetLastError = true)]
    internal static partial int fanotify_init(uint flags, uint openFlags);

    [LibraryImport("libc", SetLastError = true)]
    internal static partial int fanotify_mark(
        SafeFileHandle group, uint flags, ulong events, SafeFileHandle file, nint noPath);

    [LibraryImport("libc", EntryPoint = "read", SetLastError = true)]
    internal static partial nint ReadEvents(SafeFileHandle group, ref byte bytes, nint count);

    [LibraryImport("libc", SetLastError = true)]
    internal static partial int ftruncate(SafeFileHandle file, long length);

    [LibraryImport("libc", SetLastError = true)]
    internal static partial int fallocate(SafeFileHandle file, int mode, long offset, long length);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int fcntl(SafeFileHandle file, int command, int flags);
}

/// <summary>struct timespec[2] of futimens(3): times of use and of change.</summary>
[StructLayout(LayoutKind.Sequential)]
internal struct FileTimes
{
    internal long UsedSeconds;
    internal long UsedNs;
    internal long ChangedSeconds;
    internal long ChangedNs;

    /// <summary>The time of change alone; the other stays.</summary>
    internal static FileTimes Changed(long ns) => new()
    {
        UsedNs = (1L << 30) - 2, // UTIME_OMIT
        ChangedSeconds = Math.DivRem(ns, 1_000_000_000, out long rest),
        ChangedNs = rest,
    };
}
