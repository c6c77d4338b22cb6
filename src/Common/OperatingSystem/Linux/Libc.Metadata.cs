using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace Ccr.Os;

/// <summary>Symbolic links, named pipes, times and extended attributes.</summary>
internal static partial class Libc
{
    [LibraryImport("libc", SetLastError = true, StringMarshallingCustomType = typeof(FileNames))]
    internal static partial int symlink(string target, string path);

    [LibraryImport("libc", SetLastError = true, StringMarshallingCustomType = typeof(FileNames))]
    internal static partial nint realpath(string path, byte[] resolved);

    [LibraryImport("libc", SetLastError = true, StringMarshallingCustomType = typeof(FileNames))]
    internal static partial int mkfifo(string path, uint mode);

    [LibraryImport("libc", SetLastError = true, StringMarshallingCustomType = typeof(FileNames))]
    internal static partial int utimensat(SafeFileHandle folder, string name, ref FileTimes times, int flags);

    [LibraryImport("libc", SetLastError = true, StringMarshallingCustomType = typeof(FileNames))]
    internal static partial nint llistxattr(string path, byte[] names, nint size);

    [LibraryImport("libc", SetLastError = true, StringMarshallingCustomType = typeof(FileNames))]
    internal static partial nint lgetxattr(string path, string name, byte[] value, nint size);

    [LibraryImport("libc", SetLastError = true, StringMarshallingCustomType = typeof(FileNames))]
    internal static partial nint fgetxattr(SafeFileHandle file, string name, nint value, nint size);

    [LibraryImport("libc", SetLastError = true, StringMarshallingCustomType = typeof(FileNames))]
    internal static partial int lsetxattr(string path, string name, byte[] value, nint size, int flags);

    [LibraryImport("libc", SetLastError = true, StringMarshallingCustomType = typeof(FileNames))]
    internal static partial int lremovexattr(string path, string name);
}
