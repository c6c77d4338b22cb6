using System.Collections.Concurrent;
using Ccr.Client;
using Ccr.Protocol.Messages;

namespace Ccr.CcrManager.Health;

/// <summary>
/// Computes the health report that ccrctl, the metrics, the health check and the console all show (ADR 0024). It runs
/// only when somebody asks, and concurrent callers share one run.
/// </summary>
/// <param name="begin">Creates the empty findings of a run.</param>
/// <param name="time">The clock.</param>
internal sealed class HealthMonitor(Func<HealthFindings> begin, TimeProvider time)
{
    private static readonly TimeSpan s_cacheTime = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan s_gaugeWait = TimeSpan.FromSeconds(1), s_staleAfter = TimeSpan.FromSeconds(30);

    private readonly Lock _lock = new();
    private readonly ConcurrentDictionary<IHealthSource, Task> _checks = [];
    private IHealthSource[] _sources = [];
    private Action? _cancel;
    private bool _isStopped;
    private Run? _run;
    private volatile Result? _last;

    /// <summary>
    /// The timeout of each source. It is longer than a database's timeout, and shorter than ccrctl's.
    /// </summary>
    public TimeSpan Timeout { get; init; } = TimeSpan.FromSeconds(9);

    public ProblemHistory History { get; } = new(time);

    /// <summary>Adds a source of problems. Null is ignored.</summary>
    public void Add(IHealthSource? source)
    {
        lock (_lock)
        {
            _sources = source is null ? _sources : [.. _sources, source];
            _run = _run is { Report.IsCompleted: false } ? _run : null;
        }
    }

    /// <summary>Called when the manager stops, because it will not answer the checks any more.</summary>
    public void Stop()
    {
        lock (_lock)
        {
            _isStopped = true;
            _cancel?.Invoke();
        }
    }

    /// <summary>Returns a report that is at most a second old. A failed check appears in it as a problem.</summary>
    public Task<NodeHealth> GetAsync(CancellationToken cancellation) =>
        Start(s_cacheTime).Report.WaitAsync(cancellation);

    /// <summary>Like <see cref="GetAsync"/>, but never from the cache.</summary>
    public Task<NodeHealth> RefreshAsync(CancellationToken cancellation) =>
        Start(TimeSpan.Zero).Report.WaitAsync(cancellation);

    /// <summary>
    /// Returns a report to a caller that cannot await. If the current run is slow, it returns the last one.
    /// </summary>
    public NodeHealth Recent()
    {
        Run run = Start(s_cacheTime);
        TimeSpan left = s_gaugeWait - time.GetElapsedTime(run.StartedAt);
        _ = left > TimeSpan.Zero && run.Report.Wait(left);
        Result? last = _last;
        if (last is not null && time.GetElapsedTime(last.At) < s_staleAfter)
        {
            return last.Report;
        }

        // A stale report's problems are kept, so that their alerts do not end. Its readings are dropped.
        HealthFindings findings = begin();
        findings.Include(new NodeHealth(0, "", last?.Report.Problems ?? [], []));
        findings.Failed("", "The health check is still running, and there is no recent result.");
        return findings.ToReport();
    }

    private Run Start(TimeSpan maxAge)
    {
        lock (_lock)
        {
            if (_run is null || (_run.Report.IsCompleted && time.GetElapsedTime(_run.StartedAt) >= maxAge))
            {
                // The checks must not join the caller's TransactionScope or trace.
                using (ExecutionContext.SuppressFlow())
                {
                    (HealthFindings findings, IHealthSource[] sources) = (begin(), _sources);
                    _run = new Run(time.GetTimestamp(), Task.Run(() => CheckAllAsync(findings, sources)));
                }
            }

            return _run;
        }
    }

    private async Task<NodeHealth> CheckAllAsync(HealthFindings findings, IHealthSource[] sources)
    {
        using CancellationTokenSource deadline = new(Timeout, time);
        lock (_lock)
        {
            _cancel = () => _ = deadline.CancelAsync();
            sources = _isStopped ? [] : sources;
        }

        await Task.WhenAll(sources.Select(one => CheckAsync(one, findings, deadline.Token))).ConfigureAwait(false);
        lock (_lock)
        {
            _cancel = null;
            if (_isStopped)
            {
                findings = begin();
                findings.Add(ProblemTable.ManagerFailed.Of("", "The manager has stopped.", ""));
            }
        }

        NodeHealth report = findings.ToReport();
        bool isComplete = report.Problems.All(one => one.Kind != ProblemKinds.CheckFailed);
        History.Observe( // failing transactions are left out of a report that has their cause
            report.Problems,
            one => one.Kind == ProblemKinds.TransactionsFailing ? report.Problems.Count == 0 : isComplete);
        _last = new Result(time.GetTimestamp(), report);
        return report;
    }

    private async Task CheckAsync(IHealthSource source, HealthFindings findings, CancellationToken deadline)
    {
        // A source may block, for example on a file system that hangs. It must not take a thread with each run.
        if (_checks.GetValueOrDefault(source) is { IsCompleted: false })
        {
            findings.Failed("", $"The check of {source.Subject} timed out.");
            return;
        }

        try
        {
            Task check = _checks[source] = Task.Run(() => source.CheckAsync(findings, deadline), deadline);
            await check.WaitAsync(deadline).ConfigureAwait(false);
        }
        catch (Exception e)
        {
            findings.Failed("", deadline.IsCancellationRequested
                ? $"The check of {source.Subject} timed out."
                : $"The check of {source.Subject} failed: {e.Message}");
        }
    }

    private sealed record Run(long StartedAt, Task<NodeHealth> Report);

    private sealed record Result(long At, NodeHealth Report);
}
