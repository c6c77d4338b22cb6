using Ccr.Bench.Log;
using Ccr.Bench.Replicas;
using Ccr.Ccrctl;

namespace Ccr.Bench.TwoNode;

/// <summary>Commits over two nodes, in turns with and without an operator who reads the lists every second.</summary>
internal sealed class NodeListsBenchmark : IBenchmark
{
    private const int Clients = 64, WarmSeconds = 6, TurnSeconds = 2;
    private const double Target = 0.97;

    public string Name => "two-node-lists";

    public string Group => "core";

    public string Summary => "Commits over two nodes while ccrctl lists transactions and rollbacks, against none";

    public async Task RunAsync(IReport report, CancellationToken cancellation)
    {
        report.Progress($"{Name}: starting two nodes");
        using LogScratch scratch = new();
        using NodePair pair = await NodePair.StartAsync(scratch.Root);
        await ListedRateAsync(pair, WarmSeconds, cancellation);
        PairedFigure figure = new("two nodes, listed every second", "a second", "nobody lists");
        for (int pairs = OtherBuild.IsShort ? 5 : 11; pairs > 0; pairs--)
        {
            await figure.AddAsync(
                () => ListedRateAsync(pair, TurnSeconds, cancellation), () => RateAsync(pair, TurnSeconds));
        }

        report.Add(figure.AtLeast(Target)
            .RatioInRow("Throughput with the open transactions listed every second, against none"));
    }

    private static async Task<double> RateAsync(NodePair pair, int seconds) =>
        (await pair.LoadAsync(Clients, seconds)).Count / (double)seconds;

    private static async Task<double> ListedRateAsync(NodePair pair, int seconds, CancellationToken cancellation)
    {
        Task<double> rate = RateAsync(pair, seconds);
        Terminal pipe = new(TextWriter.Null, TextWriter.Null, TextReader.Null, interactive: false);
        while (await Task.WhenAny(rate, Task.Delay(TimeSpan.FromSeconds(1), cancellation)) != rate)
        {
            cancellation.ThrowIfCancellationRequested();
            foreach (string command in (string[])["list", "rollbacks"])
            {
                if (await CommandLine.RunAsync(["--data", pair.Tokyo, command], pipe, cancellation) != ExitCodes.Done)
                {
                    throw new InvalidOperationException($"ccrctl {command} has failed.");
                }
            }
        }

        return await rate;
    }
}
