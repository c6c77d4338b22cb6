using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using System.Text;
using Microsoft.Win32.SafeHandles;

namespace Ccr.Os;

/// <summary>The calls of Windows, as far as the base library does not make them: each is imported here, once.</summary>
[SupportedOSPlatform("windows")]
internal static unsafe partial class Win32
{
    internal const uint ReadData = 0x1; // also: the names in a folder
    internal const uint AddFile = 0x2;
    internal const uint AddFolder = 0x4;
    internal const uint Traverse = 0x20;
    internal const uint ReadAttributes = 0x80;
    internal const uint Delete = 0x1_0000;
    internal const uint Synchronize = 0x10_0000;
    internal const uint WriteAll = 0x4000_0000;
    internal const uint ReadAll = 0x8000_0000;

    internal const int HeldByAnother = 33; // ERROR_LOCK_VIOLATION
    internal const int IsLink = 681; // ERROR_STOPPED_ON_SYMLINK
    internal const int IsFolder = 336; // ERROR_DIRECTORY_NOT_SUPPORTED

    /// <summary>OPEN_EXISTING and OPEN_ALWAYS.</summary>
    internal const uint OpenIt = 3, OpenOrMake = 4;

    /// <summary>FILE_FLAG_OPEN_REPARSE_POINT, or not.</summary>
    internal const uint LinkItself = 0x20_0000, FollowsLinks = 0;

    /// <summary>FILE_FLAG_WRITE_THROUGH.</summary>
    internal const uint WriteThrough = 0x8000_0000;

    private const int RenameExKind = 22;
    private const int PauseMsMax = 1_024;
    private const uint ShareAll = 7;
    private const uint ForFoldersToo = 0x200_0000; // FILE_FLAG_BACKUP_SEMANTICS

    /// <summary>What an error means to a caller.</summary>
    internal static Problem ProblemOf(int error) => error switch
    {
        0 => Problem.None,
        2 or 3 => Problem.Missing, // ERROR_FILE_NOT_FOUND, ERROR_PATH_NOT_FOUND
        80 or 183 => Problem.Taken, // ERROR_FILE_EXISTS, ERROR_ALREADY_EXISTS
        IsLink => Problem.Link,
        267 => Problem.NoFolder, // ERROR_DIRECTORY
        IsFolder => Problem.NoFile,
        5 or 19 => Problem.Denied, // ERROR_ACCESS_DENIED, ERROR_WRITE_PROTECT
        32 or 231 => Problem.InUse, // ERROR_SHARING_VIOLATION, ERROR_PIPE_BUSY
        4 => Problem.TooManyOpen, // ERROR_TOO_MANY_OPEN_FILES
        // ERROR_INVALID_FUNCTION, _NOT_SUPPORTED, _INVALID_PARAMETER, _CALL_NOT_IMPLEMENTED
        1 or 50 or 87 or 120 => Problem.Unknown,
        _ => Problem.Other,
    };

    /// <summary>Opens a file or a folder; others may do with it what they like meanwhile.</summary>
    internal static SafeFileHandle? Open(string path, uint access, uint how, uint links, out SystemError error)
    {
        SafeFileHandle file = CreateFile(
            OfAnyLength(path), access | Synchronize, ShareAll, 0, how, ForFoldersToo | links, 0);
        error = file.IsInvalid ? SystemError.Last : default;
        return file.IsInvalid ? null : file;
    }

    /// <summary>The form of a path that may have more than 260 characters.</summary>
    internal static string OfAnyLength(string path) => Path.GetFullPath(path) switch
    {
        ['\\', '\\', '?' or '.', '\\', ..] device => device,
        ['\\', '\\', .. string share] => @"\\?\UNC\" + share,
        string whole => @"\\?\" + whole,
    };

    /// <summary>
    /// Renames or removes, and tries for two seconds: a reader or a virus scanner keeps a file's name as it is.
    /// </summary>
    internal static SystemError WithRetries(Func<SystemError> change)
    {
        SystemError error = change();
        for (int pauseMs = 1; error.Problem is Problem.InUse or Problem.Denied && pauseMs <= PauseMsMax; pauseMs *= 2)
        {
            Thread.Sleep(pauseMs);
            error = change();
        }

        return error;
    }

    /// <summary>Renames at once, in the place of whatever has the name.</summary>
    internal static bool Rename(SafeFileHandle file, string path)
    {
        byte[] wanted = NameInformation(path, 0, 3); // FILE_RENAME_FLAG_REPLACE_IF_EXISTS and _POSIX_SEMANTICS
        fixed (byte* start = wanted)
        {
            return SetFileInformationByHandle(file, RenameExKind, start, wanted.Length);
        }
    }

    /// <summary>struct FILE_RENAME_INFO: flags, the folder, the octets of the name, the name.</summary>
    internal static byte[] NameInformation(string name, nint folder, int flags)
    {
        byte[] octets = Encoding.Unicode.GetBytes(name);
        byte[] wanted = new byte[24 + octets.Length];
        BitConverter.TryWriteBytes(wanted, flags);
        BitConverter.TryWriteBytes(wanted.AsSpan(8), (long)folder);
        BitConverter.TryWriteBytes(wanted.AsSpan(16), octets.Length);
        octets.CopyTo(wanted, 20);
        return wanted;
    }

    internal static SystemError Result(bool isDone) => isDone ? default : SystemError.Last;

    [LibraryImport("kernel32")]
    internal static partial nint GetStdHandle(int which);

    [LibraryImport("kernel32")]
    internal static partial int GetFileType(SafeFileHandle file);

    [LibraryImport("kernel32")]
    internal static partial int SetFilePointerEx(SafeFileHandle file, long offset, out long position, int from);

    [LibraryImport("kernel32", EntryPoint = "CreateFileW", SetLastError = true,
        StringMarshalling = StringMarshalling.Utf16)]
    private static partial SafeFileHandle CreateFile(
        string path, uint access, uint share, nint security, uint how, uint flags, nint template);

    [LibraryImport("kernel32", SetLastError = true)]
    [return: MarshalAs(UnmanagedType.Bool)]
    internal static partial bool FlushFileBuffers(SafeFileHandle file);

    [LibraryImport("kernel32", EntryPoint = "GetDiskFreeSpaceExW", SetLastError = true,
        StringMarshalling = StringMarshalling.Utf16)]
    [return: MarshalAs(UnmanagedType.Bool)]
    internal static partial bool GetDiskFreeSpace(string directory, out long available, out long total, out long free);

    [LibraryImport("kernel32", EntryPoint = "MoveFileExW", SetLastError = true,
        StringMarshalling = StringMarshalling.Utf16)]
    [return: MarshalAs(UnmanagedType.Bool)]
    internal static partial bool MoveFile(string from, string to, int flags);

    [LibraryImport("kernel32", SetLastError = true)]
    [return: MarshalAs(UnmanagedType.Bool)]
    internal static partial bool LockFileEx(
        SafeFileHandle file, int flags, int reserved, uint low, uint high, NativeOverlapped* place);

    [LibraryImport("kernel32", SetLastError = true)]
    [return: MarshalAs(UnmanagedType.Bool)]
    internal static partial bool UnlockFileEx(
        SafeFileHandle file, int reserved, uint low, uint high, NativeOverlapped* place);

    [LibraryImport("kernel32", SetLastError = true)]
    [return: MarshalAs(UnmanagedType.Bool)]
    internal static partial bool GetFileInformationByHandleEx(SafeFileHandle file, int kind, void* told, int octets);

    [LibraryImport("kernel32", SetLastError = true)]
    [return: MarshalAs(UnmanagedType.Bool)]
    internal static partial bool SetFileInformationByHandle(SafeFileHandle file, int kind, void* wanted, int octets);

    [LibraryImport("kernel32", EntryPoint = "GetVolumeInformationByHandleW", SetLastError = true)]
    [return: MarshalAs(UnmanagedType.Bool)]
    internal static partial bool GetVolumeInformationByHandle(
        SafeFileHandle file, nint label, int labelRoom, nint serial, nint nameMax, nint flags, char* kind, int room);

    [LibraryImport("kernel32")]
    internal static partial nint GetCurrentProcess();

    [LibraryImport("kernel32")]
    [return: MarshalAs(UnmanagedType.Bool)]
    internal static partial bool TerminateProcess(nint process, int exitCode);
}
