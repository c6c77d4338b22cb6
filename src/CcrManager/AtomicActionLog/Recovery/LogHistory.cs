using Ccr.AtomicActionLog.Storage;
using Ccr.Protocol.Names;

namespace Ccr.AtomicActionLog.Recovery;

/// <summary>
/// Whether this log goes on from what somebody has seen of it (SEM-6). Of two copies that were both started, neither
/// holds the start of the other; of one that was made while the log was in use, the end of that start is missing.
/// </summary>
internal sealed class LogHistory(ManagerIdentity self, StartsFile starts)
{
    /// <summary>Null when it does; otherwise what this copy lacks.</summary>
    /// <param name="seen">What was seen.</param>
    /// <param name="position">How far this log is forced.</param>
    internal string? WhyOld(ManagerIdentity seen, long position)
    {
        if (seen.Node != self.Node || seen.Log != self.Log)
        {
            return null; // that is about another log
        }

        if (seen.Epoch > self.Epoch)
        {
            return $"the log had been started {seen.Epoch} times, and this copy of it {self.Epoch} times";
        }

        if (seen.Start is not { } start)
        {
            return null; // whoever saw it cannot tell
        }

        bool isCurrent = seen.Epoch == self.Epoch;
        ulong? mark = isCurrent ? self.Start?.Mark : starts.Read(seen.Epoch)?.Mark;
        if (mark != start.Mark)
        {
            return $"start {seen.Epoch} of the log was not a start of this copy";
        }

        long? end = isCurrent ? position : starts.Read(seen.Epoch + 1)?.Before;
        return end < start.Position
            ? $"the log had reached record {start.Position} in start {seen.Epoch}, and this copy only record {end}"
            : null;
    }
}
