namespace Ccr.Os;

/// <summary>How full a file system is.</summary>
internal static class FreeSpace
{
    /// <summary>The bytes that an ordinary user may still write below a directory, and the size of its disk.</summary>
    /// <exception cref="IOException">They cannot be read.</exception>
    internal static (long Free, long Total) Of(string directory)
    {
        if (Platform.IsWindows)
        {
            // DriveInfo knows neither network shares nor volumes that are mounted in a directory.
            return Win32.GetDiskFreeSpace(directory.TrimEnd('\\') + '\\', out long free, out long total, out _)
                ? (free, total)
                : throw SystemError.Last.As($"The free space of '{directory}' cannot be read");
        }

        DriveInfo disk = new(directory);
        return (disk.AvailableFreeSpace, disk.TotalSize);
    }

    /// <summary>True if a write failed because the disk or the user's quota is full.</summary>
    internal static bool IsExhausted(Exception? failure) => failure is IOException error
        && (IsExhausted(error.InnerException) || (Platform.IsWindows
            ? SystemError.Of(error).Number is 39 or 112 // ERROR_HANDLE_DISK_FULL, ERROR_DISK_FULL
            : SystemError.Of(error).Number is 28 // ENOSPC
                || SystemError.Of(error).Number == (Platform.IsLinux ? 122 : 69))); // EDQUOT of Linux, and of BSD
}
