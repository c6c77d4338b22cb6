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

    /// <summary>The limit for each source. It is longer than that of a database, and shorter than ccrctl's.</summary>
    public TimeSpan Timeout { get; init; } = TimeSpan.FromSeconds(9);

    public ProblemHistory History { get; } = new(time);

    /// <summary>Null is ignored.</summary>
    public void Add(IHealthSource? source)
    {
        lock (_lock)
        {
            _sources = source is null ? _sources : [.. _sources, source];
            _run = _run is { Report.IsCompleted: false } ? _run : null;
        }
    }

    /// <summary>The manager is ending, and will not answer the checks any more.</summary>
    public void Stop()
    {
        lock (_lock)
        {
            _isStopped = true;
            _cancel?.Invoke();
        }
    }

    /// <summary>A report that is at most a second old. A check that fails is a problem in it.</summary>
    public Task<NodeHealth> GetAsync(CancellationToken cancellation) =>
        Start(s_cacheTime).Report.WaitAsync(cancellation);

    /// <summary>Like <see cref="GetAsync"/>, but never from the cache.</summary>
    public Task<NodeHealth> RefreshAsync(CancellationToken cancellation) =>
        Start(TimeSpan.Zero).Report.WaitAsync(cancellation);

    /// <summary>For callers that cannot await. If the current run is slow, a recent report will do.</summary>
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

        // An old report's problems stay, so that their alerts do not end. Its readings prove nothing.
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
        using CancellationTokenSource late = new(Timeout, time);
        lock (_lock)
        {
            _cancel = () => _ = late.CancelAsync();
            sources = _isStopped ? [] : sources;
        }

        await Task.WhenAll(sources.Select(one => CheckAsync(one, findings, late.Token))).ConfigureAwait(false);
        lock (_lock)
        {
            _cancel = null;
            if (_isStopped)
            {
                findings = begin();
                findings.Add(new HealthProblem(
                    ProblemKinds.ManagerFailed, HealthLevel.Critical, "", "The manager has stopped.", ""));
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

    private async Task CheckAsync(IHealthSource source, HealthFindings findings, CancellationToken late)
    {
        // A source may block, for example on a file system that hangs. It must not take a thread with each run.
        if (_checks.GetValueOrDefault(source) is { IsCompleted: false })
        {
            findings.Failed("", $"The check of {source.Subject} timed out.");
            return;
        }

        try
        {
            Task check = _checks[source] = Task.Run(() => source.CheckAsync(findings, late), late);
            await check.WaitAsync(late).ConfigureAwait(false);
        }
        catch (Exception e)
        {
            findings.Failed("", late.IsCancellationRequested
                ? $"The check of {source.Subject} timed out."
                : $"The check of {source.Subject} failed: {e.Message}");
        }
    }

    private sealed record Run(long StartedAt, Task<NodeHealth> Report);

    private sealed record Result(long At, NodeHealth Report);
}
