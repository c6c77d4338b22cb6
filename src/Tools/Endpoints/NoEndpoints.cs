using Ccr.CcrManager;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;

namespace Ccr.Services.Endpoints;

/// <summary>A node without an HTTP port removes the address that an earlier start has left.</summary>
internal sealed class NoEndpoints(IOptions<CcrManagerOptions> node) : IHostedService
{
    public Task StartAsync(CancellationToken cancellationToken)
    {
        File.Delete(NodeEndpoints.AddressFileOf(node.Value));
        return Task.CompletedTask;
    }

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
}
