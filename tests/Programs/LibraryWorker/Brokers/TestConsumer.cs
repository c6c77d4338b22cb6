using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;

namespace Ccr.LibraryWorker.Brokers;

/// <summary>The consumer of any broker.</summary>
public sealed class TestConsumer(IHostedService consumer) : IAsyncDisposable
{
    public const string Healthy = "Healthy ";

    public Task StartAsync() => consumer.StartAsync(CancellationToken.None);

    public Task StopAsync() => consumer.StopAsync(CancellationToken.None);

    public Task AbortAsync() => consumer.StopAsync(new CancellationToken(canceled: true));

    /// <summary>The status and the description.</summary>
    public async Task<string> HealthAsync()
    {
        HealthCheckResult result = await ((IHealthCheck)consumer).CheckHealthAsync(new());
        return $"{result.Status} {result.Description}";
    }

    public ValueTask DisposeAsync() => ((IAsyncDisposable)consumer).DisposeAsync();
}
