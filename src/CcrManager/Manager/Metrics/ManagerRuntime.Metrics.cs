namespace Ccr.CcrManager;

/// <summary>What the metrics, the probes and the watchdog read.</summary>
internal sealed partial class ManagerRuntime
{
    private Task? _ping;

    public long LogFlushes => _feed?.Forces ?? 0;

    /// <summary>
    /// True if the manager has not failed, and every lane responds in time. No peer or database is queried.
    /// </summary>
    public async Task<bool> IsAliveAsync(TimeSpan timeout, CancellationToken cancellation)
    {
        // A lane that hangs gets no further pings, so that probes cannot fill its inbox.
        Task ping = _ping is { IsCompleted: false } pending ? pending : _ping = CountAsync((_, _) => 0);
        await ping.WaitAsync(timeout, _time, cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return ping.IsCompleted && Failure is null;
    }
}
