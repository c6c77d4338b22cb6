using Ccr.Bench.Log;

namespace Ccr.Bench.TwoNode;

/// <summary>The same transactions over two pairs of nodes in turns: one linked by OSI, and one by CCR-Link.</summary>
internal sealed class OsiBenchmark : IBenchmark
{
    private const int Many = 64, Rounds = 5, Seconds = 1, WarmUpSeconds = 12;
    private const double ThroughputMin = 0.65, LatencyMax = 1.15;

    public string Name => "two-node-osi";

    public string Group => "core";

    public string Summary => "Transactions over two nodes, with the OSI stack and with CCR-Link";

    public async Task RunAsync(IReport report, CancellationToken cancellation)
    {
        using LogScratch scratch = new();
        report.Progress($"{Name}: starting two pairs of nodes");
        using NodePair tcp = await NodePair.StartAsync(Path.Combine(scratch.Root, "tcp"));
        using NodePair osi = await NodePair.StartAsync(Path.Combine(scratch.Root, "osi"), listen: "osi:127.0.0.1:0");
        await tcp.LoadAsync(Many, WarmUpSeconds);
        await osi.LoadAsync(Many, WarmUpSeconds);

        List<(double Osi, double Tcp)> rates = [], latencies = [];
        for (int round = 1; round <= Rounds; round++)
        {
            cancellation.ThrowIfCancellationRequested();
            report.Progress($"{Name}: round {round} of {Rounds}");
            rates.Add((await RateAsync(osi), await RateAsync(tcp)));
            latencies.Add((await LatencyAsync(osi), await LatencyAsync(tcp)));
        }

        report.Add(Median($"{Many} Clients", "a second", rates, $"{ThroughputMin} or more", r => r >= ThroughputMin));
        report.Add(Median("p50 at 1 Client", "us", latencies, $"{LatencyMax} or less", r => r <= LatencyMax));
    }

    private static async Task<double> RateAsync(NodePair pair) =>
        (await pair.LoadAsync(Many, 2 * Seconds)).Count / (2.0 * Seconds);

    private static async Task<double> LatencyAsync(NodePair pair) => (await pair.LoadAsync(1, Seconds)).MedianNs / 1000;

    /// <summary>The round with the median ratio.</summary>
    private static Figure Median(
        string name, string unit, List<(double Osi, double Tcp)> rounds, string target, Func<double, bool> isMet)
    {
        (double osi, double tcp) = rounds.OrderBy(round => round.Osi / round.Tcp).ElementAt(rounds.Count / 2);
        return new Figure(
            $"two-node action over OSI, {name}", Math.Round(osi), unit, $"over CCR-Link: {tcp:0}",
            Math.Round(osi / tcp, 2), target, isMet(osi / tcp));
    }
}
