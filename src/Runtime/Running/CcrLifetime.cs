using Microsoft.Extensions.Hosting;

namespace Ccr;

/// <summary>Runs Ccr around the host's other services, in whatever order they were added.</summary>
internal sealed class CcrLifetime(CcrRuntime runtime, MessageLibraries libraries) : IHostedLifecycleService
{
    public Task StartingAsync(CancellationToken cancellationToken)
    {
        libraries.Check();
        return runtime.PartsAsync(cancellationToken);
    }

    public Task StartAsync(CancellationToken cancellationToken) => runtime.PartsAsync(cancellationToken);

    public Task StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppedAsync(CancellationToken cancellationToken) => runtime.StopAsync(cancellationToken);
}
