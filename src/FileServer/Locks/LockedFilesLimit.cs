
namespace Ccr.Resources.Files.Locks;

/// <summary>Files that all actions together may have locked. Each is an open file of this process.</summary>
/// <param name="Files">So many.</param>
/// <param name="Reason">Why it is not more, where somebody can change that; else empty.</param>
internal sealed record LockedFilesLimit(int Files, string Reason = "")
{
    private const ulong ForOthersPart = 8; // connections, the log, and what else the process opens

    /// <summary>What this process may open, less what it needs for all else.</summary>
    internal static LockedFilesLimit OfThisProcess()
    {
        Libc.ResourceLimit open = default;
        if (!Platform.IsLinux || Libc.getrlimit(Libc.OpenFilesLimit, ref open) != 0)
        {
            return new LockedFilesLimit(FileLimits.LockedFilesMax);
        }

        ulong left = open.Now - (open.Now / ForOthersPart);
        return left >= FileLimits.LockedFilesMax
            ? new LockedFilesLimit(FileLimits.LockedFilesMax)
            : new LockedFilesLimit((int)left, $" while its process may open {open.Now} files (ulimit -n)");
    }
}
