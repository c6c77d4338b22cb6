using Ccr.Bench.Db;
using Ccr.Bench.Log;
using Ccr.Bench.Replicas;
using Ccr.Databases.Testing;

namespace Ccr.Bench.TwoNode;

/// <summary>Transactions over the file Servers of two nodes take turns with the same changes by hand.</summary>
internal sealed class NodeCommitBenchmark : IBenchmark
{
    private const int ClientsMax = 64, SlowFlushUs = 1_000;
    private const double Target = 0.55, SlowTarget = 0.65, FlushesMax = 3.6, AppendMax = 20, LargeFileMax = 1.5;

    public string Name => "two-node-commit";

    public string Group => "core";

    public string Summary => "A transaction over the file Servers of two nodes, against the same changes by hand";

    public async Task RunAsync(IReport report, CancellationToken cancellation)
    {
        report.Progress($"{Name}: starting two nodes");
        using LogScratch scratch = new();
        using SlowFlush disk = new(scratch.Root, microseconds: 0);
        await using FileWay ccr = new(Path.Combine(scratch.Root, "ccr"));
        await using FileWay hand = new(Path.Combine(scratch.Root, "hand"));
        await ccr.StartAsync(FileWay.CurrentNode);
        await hand.StartAsync(node: null);
        report.Progress($"{Name}: warming up");
        await ccr.WarmUpAsync();

        await CompareAsync("by hand", Target, "Two nodes, against the replacements by hand");
        disk.Delay(SlowFlushUs);
        await CompareAsync("by hand, both with 1 ms more", SlowTarget, "The same with 1 ms added to each flush");
        disk.Delay(0);
        report.Add(await FlushesAsync(ccr, disk));
        report.Progress($"{Name}: appending");
        report.Add(await AppendAsync(ccr, hand));
        report.Progress($"{Name}: a file of 10 GiB");
        report.Add(await LargeFileAsync(ccr));
        ccr.Verify();
        hand.Verify();

        async Task CompareAsync(string baseline, double target, string row)
        {
            foreach (int clients in (int[])[1, 8, ClientsMax])
            {
                report.Progress($"{Name}: {DbFigures.Clients(clients)}, against {baseline}");
                PairedFigure figure = await ccr.CompareAsync(hand, baseline, clients, cancellation);
                report.Add((clients == ClientsMax ? figure.AtLeast(target) : figure.WithoutTarget()).RatioInRow(row));
            }
        }
    }

    private static async Task<Figure> FlushesAsync(FileWay ccr, SlowFlush disk)
    {
        long before = disk.Count;
        CommitTurn turn = await ccr.TransferAsync(ClientsMax, seconds: 3);
        double flushes = Math.Round((disk.Count - before) / turn.Count, 1);
        return new Figure(
            $"files on two nodes, {DbFigures.Clients(ClientsMax)}, a transaction", flushes, "flushes", null, null,
            $"{DbFigures.Text(FlushesMax)} or less", flushes <= FlushesMax)
            .ValueInRow("A transaction's share of all flushes on both nodes, with 64 clients");
    }

    private static async Task<Figure> LargeFileAsync(FileWay ccr)
    {
        await ccr.ChangeFileAsync(isLarge: false, seconds: 2);
        PairedFigure figure = new("six changes of a file of 10 GiB on each node", "µs", "a file of 1 MiB");
        for (int pairs = 7; pairs > 0; pairs--)
        {
            await figure.AddAsync(() => TimeAsync(isLarge: true), () => TimeAsync(isLarge: false));
        }

        return figure.AtMost(LargeFileMax)
            .RatioInRow("Time to append to, write, read, move, delete and replace a file of 10 GiB, against 1 MiB");

        async Task<double> TimeAsync(bool isLarge)
        {
            CommitTurn turn = await ccr.ChangeFileAsync(isLarge, seconds: 0.4);
            return turn.Seconds * 1e6 / turn.Count;
        }
    }

    private static async Task<Figure> AppendAsync(FileWay ccr, FileWay hand)
    {
        await ccr.AppendAsync(seconds: 3);
        PairedFigure figure = new("100 bytes appended to 8 MiB on each node", "µs", "a write and a flush each");
        for (int pairs = 7; pairs > 0; pairs--)
        {
            await figure.AddAsync(() => TimeAsync(ccr), () => TimeAsync(hand));
        }

        return figure.AtMost(AppendMax)
            .RatioInRow("Time to append 100 bytes to a file of 8 MiB on each node, against a write and a flush each");

        static async Task<double> TimeAsync(FileWay way)
        {
            CommitTurn turn = await way.AppendAsync(seconds: 0.4);
            return turn.Seconds * 1e6 / turn.Count;
        }
    }
}
