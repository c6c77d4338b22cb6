using Ccr.Client;

namespace Ccr.Bench.Growth;

/// <summary>Actions that each node extends to the next one.</summary>
internal sealed class ChainLoad : IGrowthLoad
{
    private const int Actions = 20;

    public string Name => "chain";

    public string Counted => $"nodes in a row, in each of {Actions} actions";

    public int Usual => 2;

    public int Most => 16;

    public async Task RunAsync(int size, GrowthRun run)
    {
        await using Neighbours nodes = await Neighbours.StartAsync(size, run);
        List<CcrServer> servers = [];
        string? next = null;
        for (int i = size - 1; i >= 0; i--)
        {
            servers.Add(await Willing.ServeAsync(nodes.All[i], new Willing(next)));
            next = Willing.NameAt(nodes.All[i]);
            await nodes.All[Math.Max(i - 1, 0)].FindsAsync(next);
        }

        await using (CcrClient client = await nodes.All[0].ConnectAsync())
        {
            await Committed.Async(client, [next!], run, _ => Task.CompletedTask); // opens the connections
            await run.MeasureAsync(async () =>
            {
                for (int i = 0; i < Actions; i++)
                {
                    await Committed.Async(client, [next!], run, _ => Task.CompletedTask);
                }
            });
        }

        foreach (CcrServer server in servers)
        {
            await server.DisposeAsync();
        }
    }
}
