using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace Ccr.Os;

/// <summary>Locks on files.</summary>
internal static partial class Libc
{
    internal const int LockShared = 1;
    internal const int LockExclusive = 2;
    internal const int LockNonBlocking = 4;
    internal const int Unlock = 8;

    internal const int SetDescriptionLock = 37; // F_OFD_SETLK
    internal const short RangeShared = 0;
    internal const short RangeExclusive = 1;
    internal const short RangeFree = 2;

    internal const int HeldByAnother = 11; // EAGAIN

    /// <summary>The lock that was just refused is held by another.</summary>
    internal static bool IsHeldByAnother => LastError is HeldByAnother or 13; // EACCES

    [LibraryImport("libc", SetLastError = true)]
    internal static partial int flock(SafeFileHandle file, int operation);

    [LibraryImport("libc", SetLastError = true)]
    internal static partial int fcntl(SafeFileHandle file, int command, ref FlockRange range);

    /// <summary>struct flock of a 64-bit Linux; length 0 is the whole file.</summary>
    [StructLayout(LayoutKind.Sequential)]
    internal struct FlockRange
    {
        internal short Type;
        internal short Whence;
        internal long Start;
        internal long Length;
        internal int Pid;
    }
}
