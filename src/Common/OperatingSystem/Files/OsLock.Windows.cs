using System.Runtime.Versioning;
using Microsoft.Win32.SafeHandles;

namespace Ccr.Os;

internal static partial class OsLock
{
    /// <summary>
    /// Windows has one kind, which keeps others from reading and writing what is locked. So one octet is locked, far
    /// behind every end: who looks at locks is kept out, and who reads the file without one still can, as on Linux.
    /// </summary>
    [SupportedOSPlatform("windows")]
    private static unsafe class OnWindows
    {
        private const int DoNotWait = 1, Exclusive = 2;

        internal static OsLockResult TryTake(SafeFileHandle file, bool isShared)
        {
            NativeOverlapped place = Place;
            if (Win32.LockFileEx(file, DoNotWait | (isShared ? 0 : Exclusive), 0, 1, 0, &place))
            {
                return OsLockResult.Taken;
            }

            SystemError error = SystemError.Last;
            return error == SystemError.Held
                ? OsLockResult.Busy
                : throw error.As("The operating system cannot lock the file");
        }

        /// <summary>There is no such step: it lets go of the old lock, which may be lost.</summary>
        internal static OsLockResult TryUpgrade(SafeFileHandle file, Func<SafeFileHandle, Func<bool>> watch)
        {
            Func<bool> isStill = watch(file);
            Release(file);
            if (TryTake(file, isShared: false) == OsLockResult.Taken)
            {
                return isStill() ? OsLockResult.Taken : OsLockResult.Lost;
            }

            return TryTake(file, isShared: true) == OsLockResult.Taken && isStill()
                ? OsLockResult.Busy
                : OsLockResult.Lost;
        }

        internal static void Release(SafeFileHandle file)
        {
            NativeOverlapped place = Place;
            _ = Win32.UnlockFileEx(file, 0, 1, 0, &place);
        }

        private static NativeOverlapped Place => new() { OffsetLow = -2, OffsetHigh = int.MaxValue };
    }
}
