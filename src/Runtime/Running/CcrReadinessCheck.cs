using Ccr.CcrManager;
using Ccr.Client;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Ccr;

/// <summary>
/// Reports unhealthy only for a fault that another replica would not have. All replicas share the databases and the log
/// store. Reporting an outage there would take all replicas out of the load balancer, with every page that still works.
/// </summary>
internal sealed class CcrReadinessCheck(CcrRuntime runtime) : IHealthCheck
{
    private static readonly TimeSpan NodeTimeout = TimeSpan.FromSeconds(2);

    public async Task<HealthCheckResult> CheckHealthAsync(
        HealthCheckContext context, CancellationToken cancellationToken = default)
    {
        RunningParts parts = await runtime.PartsAsync(cancellationToken).ConfigureAwait(false);
        string? why = parts.Manager is { } manager
            ? WhyNotReady(manager.Runner)
            : await WhyNodeIsNotReadyAsync(parts.Client, cancellationToken).ConfigureAwait(false);
        return why is null ? HealthCheckResult.Healthy() : HealthCheckResult.Unhealthy(why);
    }

    private static string? WhyNotReady(SlotRunner runner) => runner.Ask(static owner => owner.WhyUnhealthy) switch
    {
        null => runner.Own?.Runtime.WhyNotReady,
        { Kind: SlotReasonKind.NoStore or SlotReasonKind.DatabaseDown or SlotReasonKind.EtcdDown } => null,
        _ when runner.Store?.Heartbeat?.Failure is not null => null,
        var own => own.ToString(),
    };

    private static async Task<string?> WhyNodeIsNotReadyAsync(CcrClient client, CancellationToken cancellation)
    {
        try
        {
            return await client.IsDrainedAsync(cancellation).WaitAsync(NodeTimeout, client.Time, cancellation)
                .ConfigureAwait(false)
                ? "The node is drained."
                : null;
        }
        catch (Exception e) when (e is CcrException or TimeoutException)
        {
            return $"The node's manager does not answer: {e.Message}";
        }
    }
}
