using Ccr.Bench.Db;
using Ccr.Bench.Log;
using Ccr.Bench.Replicas;

namespace Ccr.Bench.TwoNode;

/// <summary>Two pairs of nodes take turns. One pair and its Clients are built from the last release.</summary>
internal sealed class NodeReleaseBenchmark : IBenchmark
{
    private const int WarmClients = 8, WarmSeconds = 4, TurnSeconds = 1;
    private const double Target = 1.2;

    public string Name => "two-node-release";

    public string Group => "core";

    public string Summary => "TransOpen and Commit over two nodes, against the last release";

    public async Task RunAsync(IReport report, CancellationToken cancellation)
    {
        report.Progress($"{Name}: starting two pairs of nodes");
        string released = await ReleaseBuild.OfAsync(ReleaseBuild.Last, "bench", "ccr-bench.dll");
        using LogScratch scratch = new();
        using NodePair now = await NodePair.StartAsync(Path.Combine(scratch.Root, "now"));
        using NodePair before = await NodePair.StartAsync(Path.Combine(scratch.Root, "before"), assembly: released);
        await now.LoadAsync(WarmClients, WarmSeconds);
        await before.LoadAsync(WarmClients, WarmSeconds);
        foreach (int clients in (int[])[1, 8, 64])
        {
            report.Progress($"{Name}: {DbFigures.Clients(clients)}");
            PairedFigure figure = new($"two nodes, {DbFigures.Clients(clients)}", "a second", "the last release");
            for (int pairs = OtherBuild.IsShort ? 5 : 11; pairs > 0; pairs--)
            {
                cancellation.ThrowIfCancellationRequested();
                await figure.AddAsync(() => RateAsync(now, clients), () => RateAsync(before, clients));
            }

            report.Add(figure.AtLeast(Target));
        }
    }

    private static async Task<double> RateAsync(NodePair pair, int clients) =>
        (await pair.LoadAsync(clients, TurnSeconds)).Count / (double)TurnSeconds;
}
