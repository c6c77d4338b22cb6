using Ccr.CcrManager;
using Ccr.LocationServer;
using Microsoft.Extensions.Logging;

namespace Ccr;

/// <summary>Lets an embedded manager find services, and be found. A program without any opens no port for it.</summary>
internal sealed class OwnLocationServer(CcrSetup setup) : IManagerCompanion
{
    private LocationService? _service;

    public bool IsSettled => true;

    public async Task StartAsync(ManagerSurroundings surroundings, CancellationToken cancellation)
    {
        CcrManagerOptions manager = ServiceNetwork.ManagerOptionsOf(setup);
        if (surroundings.IsAdopted || setup.Network?.Certificate is not null || !surroundings.Home.HasSocket
            || (manager.Peers.Count == 0 && setup is { Cluster: null, Settings: { ServeAs: null, Services.Count: 0 } }))
        {
            return;
        }

        LocationOptions options = new()
        {
            Node = surroundings.Identity.Node.Value,
            Data = surroundings.Layout.Root,
            Access = manager.Access,
            Host = manager.Host,
            Cluster = setup.Cluster?.Places,
            Listen = manager.Listen[..(manager.Listen.LastIndexOf(':') + 1)] + "0", // the manager announces the port
        };
        _service = await LocationService.StartAsync(
            options, surroundings.Time, setup.Loggers.CreateLogger<LocationService>()).ConfigureAwait(false);
    }

    public ValueTask DisposeAsync() => _service?.DisposeAsync() ?? ValueTask.CompletedTask;

    internal sealed class Factory(CcrSetup setup) : IManagerCompanionFactory
    {
        public IManagerCompanion Create() => new OwnLocationServer(setup);
    }
}
