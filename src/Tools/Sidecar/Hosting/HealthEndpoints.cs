using Ccr.Client.Watching;
using Ccr.Services.Endpoints;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Ccr.Sidecar;

/// <summary>The probes and the metrics, as docs/KUBERNETES.md maps them in an application.</summary>
internal sealed class HealthEndpoints(IServiceProvider services, Func<bool> isRunning) : IDisposable
{
    private readonly PrometheusExporter _metrics = new(hasClient: true);

    public async Task RespondAsync(HttpContext http)
    {
        EndpointResponse response = http.Request.Path.Value switch
        {
            "/live" => Report(HealthStatus.Healthy),
            "/ready" => await CheckAsync("ccr-ready", http.RequestAborted),
            "/health" => await CheckAsync("ccr", http.RequestAborted),
            "/metrics" => await _metrics.ScrapeAsync(http.RequestAborted),
            _ => EndpointResponse.Text(404, "The paths are /live, /ready, /health and /metrics."),
        };
        (http.Response.StatusCode, http.Response.ContentType) = (response.Status, response.ContentType);
        await http.Response.Body.WriteAsync(response.Body, http.RequestAborted);
    }

    public void Dispose() => _metrics.Dispose();

    private static EndpointResponse Report(HealthStatus status) => EndpointResponse.Text(
        status == HealthStatus.Unhealthy ? 503 : 200, $"{status}");

    private async Task<EndpointResponse> CheckAsync(string name, CancellationToken cancellation) => Report(
        !isRunning() ? HealthStatus.Unhealthy : (await services.GetRequiredService<HealthCheckService>()
            .CheckHealthAsync(check => check.Name == name, cancellation)).Status);
}
