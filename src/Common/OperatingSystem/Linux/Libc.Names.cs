using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace Ccr.Os;

/// <summary>What is done by whole paths, and what is asked of file systems and their clock.</summary>
internal static partial class Libc
{
    [LibraryImport("libc", SetLastError = true, StringMarshallingCustomType = typeof(FileNames))]
    internal static partial nint readlink(string path, byte[] target, nint length);

    [LibraryImport("libc", SetLastError = true, StringMarshallingCustomType = typeof(FileNames))]
    internal static partial int mkdir(string path, uint mode);

    [LibraryImport("libc", SetLastError = true, StringMarshallingCustomType = typeof(FileNames))]
    internal static partial int rmdir(string path);

    [LibraryImport("libc", SetLastError = true, StringMarshallingCustomType = typeof(FileNames))]
    internal static partial int unlink(string path);

    [LibraryImport("libc", SetLastError = true, StringMarshallingCustomType = typeof(FileNames))]
    internal static partial int chmod(string path, uint mode);

    [LibraryImport("libc")]
    internal static partial int ioctl(SafeFileHandle file, nuint request, int argument);

    [LibraryImport("libc")]
    internal static partial int clock_gettime(int clock, out Moment now);

    /// <summary>struct timespec.</summary>
    [StructLayout(LayoutKind.Sequential)]
    internal struct Moment
    {
        internal long Seconds;
        internal long Ns;
    }
}
