using Ccr.AtomicActionLog;
using Ccr.AtomicActions.Contract;
using Ccr.Client;

namespace Ccr.CcrManager.Health;

/// <summary>Reports how near the transaction log is to its limit (SEM-19), and how full its disk is.</summary>
internal sealed class LogHealth(IAtomicActionLog log, LogFeed feed, DiskWatch? disk) : IHealthSource
{
    public string Subject => "the transaction log";

    public Task CheckAsync(HealthFindings findings, CancellationToken cancellation)
    {
        disk?.Check(findings);
        (long bytes, long limit) = (log as FasterAtomicActionLog)?.LiveSize ?? (log as BatchLog)?.LiveSize ?? default;
        if (limit > 0)
        {
            findings.Read(ReadingNames.LogBytes, "", bytes);
            findings.Read(ReadingNames.LogLimitBytes, "", limit);
        }

        string use = $"Unfinished transactions use {HealthLimits.Size(bytes)} of {HealthLimits.Size(limit)}.";
        if (feed.IsFull)
        {
            findings.Add(ProblemTable.LogFull.Of(
                "", $"The transaction log is full, so new transactions are rejected. {use}", findings.Ccrctl("list")));
        }
        else if (bytes > limit / 100 * HealthLimits.LogWarningPercent)
        {
            findings.Add(ProblemTable.LogSpace.Of(
                "", $"The transaction log is nearly full. {use}", findings.Ccrctl("list")));
        }

        return Task.CompletedTask;
    }
}
