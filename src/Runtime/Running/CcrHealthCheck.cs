using Ccr.Client;
using Ccr.Protocol.Messages;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Ccr;

/// <summary>Unhealthy while this program cannot run transactions safely. Any other problem is Degraded.</summary>
internal sealed class CcrHealthCheck(CcrRuntime runtime) : IHealthCheck
{
    public async Task<HealthCheckResult> CheckHealthAsync(
        HealthCheckContext context, CancellationToken cancellationToken = default)
    {
        RunningParts parts = await runtime.PartsAsync(cancellationToken).ConfigureAwait(false);
        if (parts.Replica is not null)
        {
            await parts.Replica.PrepareAsync(isNeeded: false, cancellationToken).ConfigureAwait(false);
        }

        NodeHealth report = await runtime.Health.RefreshAsync(cancellationToken).ConfigureAwait(false);
        return report.Problems.Count == 0 ? HealthCheckResult.Healthy() : Describe(report);
    }

    private HealthCheckResult Describe(NodeHealth report)
    {
        bool IsFatal(HealthProblem problem) => ProblemKinds.RefusesTransactions(problem.Kind)
            || (problem.Kind == ProblemKinds.DatabaseUnreachable && problem.Node == report.Node
                && runtime.Setup.Databases.ContainsKey(problem.Subject));

        return new HealthCheckResult(
            report.Problems.Any(IsFatal) ? HealthStatus.Unhealthy : HealthStatus.Degraded,
            string.Join(' ', report.Problems.OrderByDescending(IsFatal)
                .ThenByDescending(one => one.Kind == ProblemKinds.StoreUnreachable)
                .Select(one => one.Command.Length == 0 ? one.Cause : $"{one.Cause} See '{one.Command}'.")),
            data: report.Problems.GroupBy(one => one.Kind)
                .ToDictionary(kind => kind.Key, kind => (object)kind.Sum(one => one.Count)));
    }
}
