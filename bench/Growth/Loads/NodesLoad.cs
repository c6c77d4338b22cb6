using System.Globalization;
using Ccr.Client;
using Ccr.Resources.Files;

namespace Ccr.Bench.Growth;

/// <summary>Actions that change a file on each of many nodes.</summary>
internal sealed class NodesLoad : IGrowthLoad
{
    private const int Actions = 10;

    public string Name => "nodes";

    public string Counted => $"nodes in each of {Actions} actions";

    public int Usual => 5;

    public int Most => 50;

    public async Task RunAsync(int size, GrowthRun run)
    {
        await using Neighbours nodes = await Neighbours.StartAsync(size, run);
        string[] servers = [.. nodes.All.Select(node => node.Files)];
        await using CcrClient client = await nodes.All[0].ConnectAsync();
        await using CcrFiles files = new();
        await Task.WhenAll(servers.Select(nodes.All[0].FindsAsync));
        await ChangeAsync(-1); // opens the connections
        await run.MeasureAsync(async () =>
        {
            for (int i = 0; i < Actions; i++)
            {
                await ChangeAsync(i);
            }
        });

        async Task ChangeAsync(int number) => await Committed.Async(client, servers, run, async action =>
        {
            foreach (string server in servers)
            {
                await files.ReplaceTextAsync(
                    action, server, "number", number.ToString(CultureInfo.InvariantCulture), run.Cancellation);
            }
        });
    }
}
