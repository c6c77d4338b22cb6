using Ccr.Bench.TwoNode;
using Ccr.CcrManager;
using Ccr.Client;
using Ccr.LocationServer;
using Ccr.Resources.Files;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Ccr.Bench.Growth;

/// <summary>A whole node in this process: manager, Location Server, file Server.</summary>
internal sealed class LocalNode : IAsyncDisposable
{
    private readonly IHost _host;

    private LocalNode(string name, string data, IHost host)
    {
        Name = name;
        Layout = new NodeLayout(data);
        _host = host;
    }

    internal string Name { get; }

    /// <summary>Its file Server's name.</summary>
    internal string Files => Name + ".files";

    internal NodeLayout Layout { get; }

    /// <summary>Starts one.</summary>
    /// <param name="run">Its folder is made in that of the run.</param>
    /// <param name="name">Its name.</param>
    /// <param name="peer">A node that it knows; the others it hears of.</param>
    /// <param name="more">What else is to run in it.</param>
    internal static async Task<LocalNode> StartAsync(
        GrowthRun run, string name, LocalNode? peer = null, Action<IServiceCollection>? more = null)
    {
        string data = Path.Combine(run.Folder, name);
        HostApplicationBuilder builder = Child.Quiet();
        builder.Services.AddCcrManager(options =>
        {
            options.Node = name;
            options.Data = data;
            options.Lanes = 1;
            if (peer is not null)
            {
                options.Peers[peer.Name] = NodeLayout.ReadAddress(peer.Layout.ManagerAddressFile)!;
            }
        });
        builder.Services.AddCcrLocationServer(
            options => (options.Node, options.Data, options.SettleMs) = (name, data, 0));
        builder.Services.AddCcrFiles(options => (options.Node, options.Data) = (name, data));
        more?.Invoke(builder.Services);
        IHost host = builder.Build();
        await host.StartAsync(run.Cancellation);
        await host.Services.GetRequiredService<FilesHostedService>().Registered.WaitAsync(run.Cancellation);
        return new LocalNode(name, data, host);
    }

    internal Task<CcrClient> ConnectAsync() => CcrClient.ConnectAsync(Layout.ManagerSocket);

    /// <summary>
    /// Waits until this node finds a Server. A started Server registers with its Location Server in the background, and
    /// a started node introduces itself to its peers in the background. Until then "no such Server" is the right reply.
    /// </summary>
    internal Task FindsAsync(string server) => Until.TrueAsync(
        async () =>
        {
            try
            {
                await ServerAddress.FindAsync(Layout.LocationSocket, server);
                return true;
            }
            catch (CcrRefusedException)
            {
                return false;
            }
        },
        $"{Name} finds {server}");

    public async ValueTask DisposeAsync()
    {
        await _host.StopAsync();
        _host.Dispose();
    }
}
