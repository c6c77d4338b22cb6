using Ccr.Bench.Log;

namespace Ccr.Bench.Db;

/// <summary>
/// An atomic action over two PostgreSQL clusters, one UPDATE each, against the same SQL driven by hand without a
/// coordinator, in the same run: throughput, latency, forced records; on this disk, and with a flush that takes 1 ms.
/// </summary>
internal sealed class DbBenchmark : IBenchmark
{
    private const int Sets = 2;

    public string Name => "db-managed";

    public string Group => "db";

    public string Summary => "Atomic actions over two PostgreSQL clusters, managed mode, against raw two-phase commit";

    public async Task RunAsync(IReport report, CancellationToken cancellation)
    {
        using LogScratch scratch = new();
        await OnThisDiskAsync(report, cancellation);
        using (new SlowFlush(scratch.Root, 1_000))
        {
            await OnSlowDiskAsync(report, cancellation);
        }
    }

    private async Task OnThisDiskAsync(IReport report, CancellationToken cancellation)
    {
        report.Progress($"{Name}: starting two clusters");
        await using DbParties parties = await DbParties.StartAsync();
        IReadOnlyList<(int Clients, LoadComparison Run)> runs = await new LoadTurns(parties.Addresses, report).RunAsync(
            Name, [1, 8, 32, 64], Sets,
            [
                LoadKind.Raw, LoadKind.Service, LoadKind.Embedded, LoadKind.ServiceDecided, LoadKind.RawSure,
                LoadKind.RawDecided,
            ],
            cancellation);
        foreach ((int clients, LoadComparison run) in runs)
        {
            Add("as a service", LoadKind.Service, 1.5, 0.9);
            Add("embedded", LoadKind.Embedded, 1.35, 0.9);
            Add("as a service, answered when decided", LoadKind.ServiceDecided, 1.5, null);
            Add("raw, sure that both are prepared", LoadKind.RawSure, null, null);
            Add("the least that a coordinator does, by hand", LoadKind.RawDecided, null, null);

            void Add(string how, LoadKind kind, double? latencyReach, double? rateReach)
            {
                string what = $"two databases, {DbFigures.Clients(clients)}";
                report.Add(clients == 1
                    ? run.Median($"{what}, p50, {how}", kind, latencyReach)
                    : run.Rate($"{what}, {how}", kind, rateReach));
                if (clients == DbParties.ClientsMax)
                {
                    report.Add(run.P99($"{what}, p99, {how}", kind, rateReach is null ? null : 1.2));
                }
            }
        }
    }

    private async Task OnSlowDiskAsync(IReport report, CancellationToken cancellation)
    {
        report.Progress($"{Name}: the same with 1 ms a flush");
        await using DbParties parties = await DbParties.StartAsync();
        LoadTurns turns = new(parties.Addresses, report) { CountsForces = true };
        IReadOnlyList<(int Clients, LoadComparison Run)> runs = await turns.RunAsync(
            Name + ", 1 ms a flush", [1, 32, 64], Sets, [LoadKind.Raw, LoadKind.Service], cancellation);
        foreach ((int clients, LoadComparison run) in runs)
        {
            double reach = clients switch { 1 => 0.6, 32 => 0.8, _ => 0.9 };
            string who = $"{DbFigures.Clients(clients)}, 1 ms a flush";
            report.Add(run.Rate($"two databases, {who}", LoadKind.Service, reach));
            if (clients != 32)
            {
                (double records, double flushes) = run.Forced(LoadKind.Service);
                double flushReach = clients == 1 ? 1.0 : 0.35;
                report.Add(new Figure($"forced records of the manager, {who}", Math.Round(records, 3),
                    "an action", null, null, "1", records <= 1.001));
                report.Add(new Figure($"flushes of the manager's device, {who}", Math.Round(flushes, 3),
                    "an action", null, null, DbFigures.Text(flushReach) + " or less, and one when the load has ended",
                    flushes <= flushReach + 0.01));
            }
        }
    }
}
