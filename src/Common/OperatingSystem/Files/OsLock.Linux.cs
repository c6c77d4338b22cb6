using Microsoft.Win32.SafeHandles;

namespace Ccr.Os;

internal static partial class OsLock
{
    /// <summary>
    /// Both kinds of Linux: neither knows of the other, so that only both together keep out programs that use flock and
    /// programs that use fcntl.
    /// </summary>
    private static class OnLinux
    {
        internal static OsLockResult TryTake(SafeFileHandle file, bool isShared)
        {
            if (!Flock(file, isShared))
            {
                return OsLockResult.Busy;
            }

            if (Range(file, isShared ? Libc.RangeShared : Libc.RangeExclusive))
            {
                return OsLockResult.Taken;
            }

            _ = Libc.flock(file, Libc.Unlock);
            return OsLockResult.Busy;
        }

        /// <summary>
        /// The fcntl lock changes in one step; flock first lets go of the old lock, so that it may be lost.
        /// </summary>
        internal static OsLockResult TryUpgrade(SafeFileHandle file, Func<SafeFileHandle, Func<bool>> watch)
        {
            if (!Range(file, Libc.RangeExclusive))
            {
                return OsLockResult.Busy;
            }

            Func<bool> isStill = watch(file);
            if (Flock(file, isShared: false))
            {
                return isStill() ? OsLockResult.Taken : OsLockResult.Lost;
            }

            if (!Flock(file, isShared: true))
            {
                return OsLockResult.Lost;
            }

            _ = Range(file, Libc.RangeShared);
            return isStill() ? OsLockResult.Busy : OsLockResult.Lost;
        }

        internal static void Release(SafeFileHandle file)
        {
            _ = Range(file, Libc.RangeFree);
            _ = Libc.flock(file, Libc.Unlock);
        }

        private static bool Flock(SafeFileHandle file, bool isShared)
        {
            int operation = (isShared ? Libc.LockShared : Libc.LockExclusive) | Libc.LockNonBlocking;
            while (Libc.flock(file, operation) != 0)
            {
                if (!Libc.WasInterrupted)
                {
                    return Refused("flock");
                }
            }

            return true;
        }

        private static bool Range(SafeFileHandle file, short type)
        {
            Libc.FlockRange range = new() { Type = type };
            while (Libc.fcntl(file, Libc.SetDescriptionLock, ref range) != 0)
            {
                if (!Libc.WasInterrupted)
                {
                    return Refused("fcntl");
                }
            }

            return true;
        }

        private static bool Refused(string call) => Libc.IsHeldByAnother
            ? false
            : throw SystemError.Last.As($"The operating system cannot lock the file ({call})");
    }
}
