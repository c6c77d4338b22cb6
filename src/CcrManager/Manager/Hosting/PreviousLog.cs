using Ccr.Client;

namespace Ccr.CcrManager;

/// <summary>Detects whether a node had another log before the one that it begins now.</summary>
internal static class PreviousLog
{
    private static readonly DateTimeOffset s_firstRelease = new(2026, 1, 1, 0, 0, 0, TimeSpan.Zero);

    /// <summary>
    /// The first epoch of a new log. It is 1, or the minutes since 2026 if the node has had an earlier log. No log is
    /// restarted once a minute for years, so no action ID is assigned twice.
    /// </summary>
    public static uint FirstEpoch(NodeLayout layout, TimeProvider time)
    {
        bool hadEarlierLog = File.Exists(layout.PeersFile)
            || File.Exists(Path.Combine(layout.FilesStateDirectory, "manager")) // the file Server's last manager
            || Directory.EnumerateDirectories(layout.Root, Path.GetFileName(layout.LogDirectory) + ".old-*").Any();
        return hadEarlierLog ? (uint)Math.Max(1, (time.GetUtcNow() - s_firstRelease).TotalMinutes) : 1;
    }
}
