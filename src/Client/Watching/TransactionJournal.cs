using Ccr.Protocol;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.Client.Watching;

/// <summary>A transaction that did not commit, although the program did not request a rollback.</summary>
internal sealed record FailedTransaction(
    AtomicActionId? Id, DateTimeOffset At, long Second, string? Route, string? TraceId, FailureReason Reason);

/// <summary>
/// Tracks an application's open transactions and its latest failures, and reports frequent failures as a health
/// problem. Its memory is bounded.
/// </summary>
internal sealed class TransactionJournal(TimeProvider time, Func<string?>? route = null)
{
    public const int FailuresKept = 50;

    private const int OpenMax = 10_000;

    /// <summary>
    /// At least FailuresMin failures within the window are a problem, if they are at least a quarter of the window's
    /// transactions.
    /// </summary>
    private const int FailuresMin = 5, WindowSeconds = 20;

    /// <summary>
    /// For low traffic, which never fills the window. Consecutive failures within RunSeconds are a problem too, until
    /// the last of them is QuietSeconds old.
    /// </summary>
    private const int RunSeconds = 180, QuietSeconds = 45;

    private readonly Lock _lock = new();
    private readonly long _startedAt = time.GetTimestamp();
    private readonly HashSet<TransactionWatch> _open = [];
    private readonly Queue<FailedTransaction> _failures = [];
    private readonly (long Second, long Committed, long Failed)[] _seconds = new (long, long, long)[WindowSeconds];
    private long? _committedAt;
    private long _failedInRow, _committed, _rolledBack, _unknown;

    public TimeProvider Time => time;

    /// <summary>The recent failures, newest first.</summary>
    public FailedTransaction[] Failures
    {
        get
        {
            lock (_lock)
            {
                return [.. _failures.Reverse()];
            }
        }
    }

    public TransactionWatch[] Open
    {
        get
        {
            lock (_lock)
            {
                return [.. _open];
            }
        }
    }

    /// <summary>All transactions that have ended, by the value of the tag ccr.outcome.</summary>
    public (string Outcome, long Count)[] Totals =>
    [
        ("committed", Volatile.Read(ref _committed)), ("rolled_back", Volatile.Read(ref _rolledBack)),
        ("unknown", Volatile.Read(ref _unknown)),
    ];

    private long Now => (long)time.GetElapsedTime(_startedAt).TotalSeconds;

    public TransactionWatch Begin(AtomicActionId? id)
    {
        TransactionWatch watch = new(this, id, route?.Invoke());
        lock (_lock)
        {
            _ = _open.Count < OpenMax && _open.Add(watch); // a program may abandon transactions
        }

        return watch;
    }

    /// <summary>Counts an ended transaction. A null outcome means that the outcome is unknown.</summary>
    public void Count(CcrOutcome? outcome) => Interlocked.Increment(
        ref outcome is null ? ref _unknown : ref outcome.IsCommitted ? ref _committed : ref _rolledBack);

    public void End(TransactionWatch watch, bool isCommitted, FailureReason? failure)
    {
        lock (_lock)
        {
            _open.Remove(watch);
            long now = Now;
            ref (long Second, long Committed, long Failed) second = ref _seconds[now % WindowSeconds];
            second = second.Second == now ? second : (now, 0, 0);
            if (isCommitted)
            {
                (second.Committed, _failedInRow, _committedAt) = (second.Committed + 1, 0, now);
            }
            else if (failure is not null)
            {
                // Violated constraints count only if nothing has committed for a long time, as after a faulty
                // migration.
                if (!failure.IsConstraintViolation || _committedAt is not { } last || now - last > RunSeconds)
                {
                    (second.Failed, _failedInRow) = (second.Failed + 1, _failedInRow + 1);
                }

                _ = _failures.Count == FailuresKept && _failures.TryDequeue(out _);
                _failures.Enqueue(new(watch.Id, time.GetUtcNow(), now, watch.Route, watch.TraceId, failure));
            }
        }
    }

    public void Check(HealthFindings findings)
    {
        lock (_lock)
        {
            long now = Now, since = now - WindowSeconds;
            long failed = _seconds.Where(one => one.Second > since).Sum(one => one.Failed);
            long all = failed + _seconds.Where(one => one.Second > since).Sum(one => one.Committed);
            FailedTransaction[] run = [.. _failures.TakeLast((int)Math.Min(_failedInRow, FailuresKept))
                .Where(one => one.Second > now - RunSeconds)];
            if (failed >= FailuresMin && 4 * failed >= all)
            {
                Add(findings, _failures.Where(one => one.Second > since), run.Length >= FailuresMin,
                    $"{failed} of {all} transactions have failed in the last {WindowSeconds} s.");
            }
            else if (run.Length >= FailuresMin && run[^1].Second > now - QuietSeconds)
            {
                Add(findings, run, isCritical: true, $"The last {_failedInRow} transactions have failed.");
            }
        }
    }

    private static void Add(
        HealthFindings findings, IEnumerable<FailedTransaction> failures, bool isCritical, string howMany)
    {
        FailureReason reason = failures.Select(one => one.Reason).GroupBy(one => (one.Subject, one.Code))
            .MaxBy(same => same.Count())!.Last();
        findings.Add((isCritical ? ProblemTable.AllTransactionsFailing : ProblemTable.TransactionsFailing).Of(
            reason.Subject,
            $"{howMany} The most frequent reason{(reason.Subject.Length > 0 ? $" is at {reason.Subject}" : "")}: "
            + $"{Printable.Clause(reason.Detail.ReplaceLineEndings(" "))}.",
            ""));
    }
}
