using Ccr.Client.Watching;
using Ccr.Services.Endpoints;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Ccr.Sidecar;

/// <summary>The probes and the metrics, as docs/operations/kubernetes.md maps them in an application.</summary>
/// <param name="services">The services of the sidecar's host.</param>
/// <param name="isRunning">Returns false during the start and the stop.</param>
/// <param name="fullPorts">The settings of the ports that are full when it is enumerated.</param>
internal sealed class HealthEndpoints(IServiceProvider services, Func<bool> isRunning, IEnumerable<string> fullPorts)
    : IDisposable
{
    private readonly PrometheusExporter _metrics = new(hasClient: true);

    public async Task RespondAsync(HttpContext http)
    {
        EndpointResponse response = http.Request.Path.Value switch
        {
            "/live" => Report(HealthStatus.Healthy),
            "/ready" => Report(await CheckAsync("ccr-ready", http.RequestAborted)),
            "/health" => ReportWithPorts(await CheckAsync("ccr", http.RequestAborted)),
            "/metrics" => await _metrics.ScrapeAsync(http.RequestAborted),
            _ => EndpointResponse.Text(404, "The paths are /live, /ready, /health and /metrics."),
        };
        (http.Response.StatusCode, http.Response.ContentType) = (response.Status, response.ContentType);
        await http.Response.Body.WriteAsync(response.Body, http.RequestAborted);
    }

    public void Dispose() => _metrics.Dispose();

    private static EndpointResponse Report(HealthStatus status, string details = "") => EndpointResponse.Text(
        status == HealthStatus.Unhealthy ? 503 : 200, $"{status}{details}");

    private EndpointResponse ReportWithPorts(HealthStatus status)
    {
        string full = string.Concat(fullPorts.Select(setting => $"\n{setting} is full, and rejects new work."));
        return Report(full != "" && status == HealthStatus.Healthy ? HealthStatus.Degraded : status, full);
    }

    private async Task<HealthStatus> CheckAsync(string name, CancellationToken cancellation) =>
        !isRunning() ? HealthStatus.Unhealthy : (await services.GetRequiredService<HealthCheckService>()
            .CheckHealthAsync(check => check.Name == name, cancellation)).Status;
}
