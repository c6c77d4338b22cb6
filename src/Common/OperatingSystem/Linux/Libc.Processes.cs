using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace Ccr.Os;

/// <summary>Processes, their limits and their memory.</summary>
internal static partial class Libc
{
    internal const int SigKill = 9;
    internal const short PollIn = 1;
    internal const int OpenFilesLimit = 7; // RLIMIT_NOFILE

    internal const int ProtRead = 1;
    internal const int ProtExecute = 4;
    internal const int MapShared = 1;
    internal const int MapPrivate = 2;

    [LibraryImport("libc", SetLastError = true)]
    internal static partial int kill(int pid, int signal);

    [LibraryImport("libc", EntryPoint = "_exit")]
    internal static partial void ExitNow(int code);

    [LibraryImport("libc")]
    internal static partial uint geteuid();

    [LibraryImport("libc")]
    internal static partial uint getegid();

    [LibraryImport("libc", SetLastError = true)]
    internal static partial int getrlimit(int resource, ref ResourceLimit limit);

    [LibraryImport("libc", SetLastError = true)]
    internal static partial nint mmap(
        nint address, nuint length, int protection, int flags, SafeFileHandle file, long offset);

    [LibraryImport("libc", SetLastError = true)]
    internal static partial int munmap(nint address, nuint length);

    [LibraryImport("libc")]
    internal static partial int madvise(nint address, nuint length, int advice);

    [LibraryImport("libc", SetLastError = true)]
    internal static partial int poll(Span<PollDescriptor> descriptors, nuint count, int timeoutMs);

    [LibraryImport("libc", SetLastError = true)]
    internal static partial int ioctl(SafeHandle file, nuint request, Span<int> argument);

    /// <summary>struct pollfd.</summary>
    [StructLayout(LayoutKind.Sequential)]
    internal readonly record struct PollDescriptor(int Descriptor, short Wanted, short Happened = 0);

    /// <summary>struct rlimit of a 64-bit Linux.</summary>
    [StructLayout(LayoutKind.Sequential)]
    internal struct ResourceLimit
    {
        internal ulong Now;
        internal ulong Most;
    }
}
