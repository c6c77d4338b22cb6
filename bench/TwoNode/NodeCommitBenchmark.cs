using Ccr.Bench.Db;
using Ccr.Bench.Log;
using Ccr.Bench.Replicas;
using Ccr.Client;

namespace Ccr.Bench.TwoNode;

/// <summary>Commits over two nodes take turns with their flushes alone, on the same disk.</summary>
internal sealed class NodeCommitBenchmark : IBenchmark
{
    private const int ClientsMax = 64, WarmClients = 8, WarmSeconds = 8, TurnSeconds = 1;

    public string Name => "two-node-commit";

    public string Group => "core";

    public string Summary => "TransOpen and Commit over two nodes, against the flushes that a commit needs";

    public async Task RunAsync(IReport report, CancellationToken cancellation)
    {
        report.Progress($"{Name}: starting two nodes");
        using LogScratch scratch = new();
        using NodePair pair = await NodePair.StartAsync(scratch.Root);
        using FlushesAlone flushes = new(scratch, ClientsMax);
        string socket = new NodeLayout(pair.Tokyo).ManagerSocket;
        CcrClient[] connected = await Task.WhenAll(
            Enumerable.Range(0, ClientsMax).Select(_ => CcrClient.ConnectAsync(socket, cancellation: cancellation)));
        try
        {
            await ActionLoad.MeasureAsync(connected[..WarmClients], WarmSeconds);
            await ActionLoad.MeasureAsync(connected, TurnSeconds);
            await flushes.CountAsync(WarmClients, 2 * TurnSeconds);
            foreach (int clients in (int[])[1, 8, ClientsMax])
            {
                report.Progress($"{Name}: {DbFigures.Clients(clients)}");
                PairedFigure figure = new($"two nodes, {DbFigures.Clients(clients)}", "a second", "the flushes alone");
                for (int pairs = OtherBuild.IsShort ? 5 : 7; pairs > 0; pairs--)
                {
                    cancellation.ThrowIfCancellationRequested();
                    await figure.AddAsync(
                        async () => (await ActionLoad.MeasureAsync(connected[..clients], TurnSeconds)).Count,
                        async () => await flushes.CountAsync(clients, TurnSeconds));
                }

                report.Add(figure.WithoutTarget().RatioInRow("1, 8 and 64 clients, against the flushes alone"));
                report.Add(await AllocatedAsync(pair, connected[..clients]));
            }
        }
        finally
        {
            foreach (CcrClient client in connected)
            {
                await client.DisposeAsync();
            }
        }
    }

    /// <summary>The bytes of one transaction, in the Clients, the managers and the Servers.</summary>
    private static async Task<Figure> AllocatedAsync(NodePair pair, CcrClient[] clients)
    {
        long before = await pair.AllocatedAsync() + GC.GetTotalAllocatedBytes(precise: true);
        int count = (await ActionLoad.MeasureAsync(clients, TurnSeconds)).Count;
        long bytes = GC.GetTotalAllocatedBytes(precise: true) + await pair.AllocatedAsync() - before;
        return new Figure(
            $"two nodes, {DbFigures.Clients(clients.Length)}, allocated", Math.Round((double)bytes / count), "bytes",
            null, null, null, true);
    }
}
