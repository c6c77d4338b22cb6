using Microsoft.Win32.SafeHandles;

namespace Ccr.Os;

/// <summary>How a try for the operating system's locks ended.</summary>
internal enum OsLockResult
{
    /// <summary>They are held.</summary>
    Taken,

    /// <summary>Another process holds one of them; what was held before is held still.</summary>
    Busy,

    /// <summary>An upgrade lost the shared lock to another process: what was read may be old.</summary>
    Lost,
}

/// <summary>
/// Locks on whole files that keep out every other program that locks in a way of this system (SEM-20). They belong to
/// the open file, and end with the process at the latest. Nothing here waits.
/// </summary>
internal static partial class OsLock
{
    /// <summary>Locks a file on which this open file holds no lock: taken, or busy.</summary>
    /// <exception cref="IOException">The file system knows no locks, or the like.</exception>
    internal static OsLockResult TryTake(SafeFileHandle file, bool isShared = false) =>
        Platform.IsWindows ? OnWindows.TryTake(file, isShared) : OnLinux.TryTake(file, isShared);

    /// <summary>Makes a shared lock exclusive.</summary>
    /// <param name="file">The open file that holds it.</param>
    /// <param name="watch">Looks at the file; what it returns says later whether the content is still the same.</param>
    internal static OsLockResult TryUpgrade(SafeFileHandle file, Func<SafeFileHandle, Func<bool>> watch) =>
        Platform.IsWindows ? OnWindows.TryUpgrade(file, watch) : OnLinux.TryUpgrade(file, watch);

    /// <summary>
    /// Lets go, in words and not only by closing: a process that this one is just starting holds the open file, too.
    /// </summary>
    internal static void Release(SafeFileHandle file)
    {
        if (Platform.IsWindows)
        {
            OnWindows.Release(file);
        }
        else
        {
            OnLinux.Release(file);
        }
    }
}
