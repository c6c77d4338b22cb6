using Ccr.Ccrctl.Nodes;
using Ccr.CcrManager;
using Ccr.Client;
using Ccr.LocationServer;
using Ccr.Protocol.Messages;
using Ccr.Resources.Files;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Ccr.Released.Tests;

/// <summary>The three services of a node, on a folder that is there.</summary>
internal sealed class RunningNode : IAsyncDisposable
{
    private readonly IHost _host;
    private readonly NodeLayout _layout;

    private RunningNode(IHost host, NodeLayout layout)
    {
        _host = host;
        _layout = layout;
    }

    internal string this[string path] => File.ReadAllText(Path.Combine(_layout.FilesDirectory, path));

    internal static async Task<RunningNode> StartAsync(string node, string data, string listen)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddCcrLocationServer(location => (location.Node, location.Data) = (node, data));
        builder.Services.AddCcrFiles(files => (files.Node, files.Data) = (node, data));
        builder.Services.AddCcrManager(manager =>
        {
            (manager.Node, manager.Data, manager.Listen) = (node, data, listen);
            manager.AllowVolatileDirectory = true;
        });
        builder.Logging.SetMinimumLevel(LogLevel.None);
        RunningNode running = new(builder.Build(), new NodeLayout(data));
        await running._host.StartAsync();
        return running;
    }

    /// <summary>What <c>ccrctl list</c> shows.</summary>
    internal async Task<Actions> ActionsAsync()
    {
        await using OperatorClient manager = await OperatorClient.ConnectAsync(_layout, CancellationToken.None);
        return await manager.ActionsAsync(null, held: false, limit: 100, CancellationToken.None);
    }

    public async ValueTask DisposeAsync()
    {
        await _host.StopAsync();
        _host.Dispose();
    }
}
