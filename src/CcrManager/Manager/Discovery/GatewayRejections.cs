using Ccr.Client;
using Ccr.Protocol.Names;

namespace Ccr.CcrManager.Replicas;

/// <summary>
/// Decides why the gateway of one service responds with 503. If other requests still reach the service, the gateway
/// sheds load. If none does, or a replica has just stopped, the service is restarting.
/// </summary>
internal sealed class GatewayRejections(ServiceDiscovery? discovery, TimeProvider time)
{
    /// <summary>A gateway may take this long to notice that a replica has stopped.</summary>
    private const int StopMs = 5_000;

    /// <summary>Rejections that are this close belong to one series. A sign of life counts for as long.</summary>
    private const int SeriesMs = 3_000;

    /// <summary>A gateway without replicas responds at once. One that takes longer has a queue.</summary>
    private const int QueuedMs = 1_000;

    /// <summary>A request from before a series of rejections can be reported up to this much later.</summary>
    private const int ReportMs = 300;

    private const long Never = long.MinValue / 2;

    private readonly Lock _lock = new();
    private NodeName[] _replicas = [];
    private long _stoppedAtMs = Never, _reachedAtMs = Never, _rejectedAtMs = Never, _seriesFromMs = Never;
    private Task<bool>? _probe;

    /// <summary>Records the replicas that offer the service, and when a request last reached one.</summary>
    public void Update(NodeName[] replicas, long reachedAtMs)
    {
        lock (_lock)
        {
            _stoppedAtMs = _replicas.Except(replicas).Any() ? time.NowMs() : _stoppedAtMs;
            (_replicas, _reachedAtMs) = (replicas, Math.Max(_reachedAtMs, reachedAtMs));
        }
    }

    /// <summary>
    /// Called for a request that the gateway has just rejected. Returns true if the service is still running.
    /// </summary>
    public async Task<bool> IsRunningAsync()
    {
        Task<bool> probe;
        lock (_lock)
        {
            long now = time.NowMs();
            _seriesFromMs = now - _rejectedAtMs > SeriesMs ? now : _seriesFromMs;
            _rejectedAtMs = now;
            if (HasStopped || discovery is null || _reachedAtMs > Math.Max(_seriesFromMs + ReportMs, now - SeriesMs))
            {
                return !HasStopped;
            }

            probe = _probe = _probe is { IsCompleted: false } ? _probe : StartProbe(discovery);
        }

        await ((Task)probe).WaitAsync(TimeSpan.FromMilliseconds(QueuedMs), time)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        bool isReachable = !probe.IsCompleted || await probe.ConfigureAwait(false);
        lock (_lock)
        {
            return isReachable && !HasStopped;
        }
    }

    private bool HasStopped => time.NowMs() - _stoppedAtMs < StopMs;

    /// <summary>
    /// Starts a probe without the caller's context, because the probe's request must not carry the transaction.
    /// </summary>
    private static Task<bool> StartProbe(ServiceDiscovery discovery)
    {
        TaskCompletionSource<Task<bool>> started = new();
        ThreadPool.UnsafeQueueUserWorkItem(_ => started.SetResult(discovery.ProbeAsync()), null);
        return started.Task.Unwrap();
    }
}
