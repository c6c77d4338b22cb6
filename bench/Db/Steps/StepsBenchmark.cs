using Ccr.Bench.Log;
using Ccr.Resources.Xa;
using Npgsql;

namespace Ccr.Bench.Db;

/// <summary>
/// Where one Client's time goes. Each way adds one thing to the way before it, so that a difference has one cause: the
/// driver's pool, our library, a manager in another process.
/// </summary>
internal sealed class StepsBenchmark : IBenchmark
{
    private const int Rounds = 60;
    private const int InARow = 100;
    private const string Tuned = "Enlist=false;Max Auto Prepare=20;Auto Prepare Min Usages=2;No Reset On Close=true";

    public string Name => "db-steps";

    public string Group => "db";

    public string Summary => "One Client over two PostgreSQL clusters: the time of each step, ours and by hand";

    public async Task RunAsync(IReport report, CancellationToken cancellation)
    {
        using LogScratch scratch = new();
        await using DbParties parties = await DbParties.StartAsync();
        await using DbDatabases known = new(parties.Addresses);
        await using DbNode embedded = await DbNode.StartAsync(scratch, "embedded", known, embedded: true);
        await using DbNode service = await DbNode.StartAsync(scratch, "service", known, embedded: false);
        await using NpgsqlDataSource orders = NpgsqlDataSource.Create(parties.Addresses.ConnectionString(0, Tuned));
        await using NpgsqlDataSource stock = NpgsqlDataSource.Create(parties.Addresses.ConnectionString(1, Tuned));
        await using NpgsqlConnection first = await orders.OpenConnectionAsync(cancellation);
        await using NpgsqlConnection second = await stock.OpenConnectionAsync(cancellation);
        using LeastDecisions decisions = new(Path.Combine(scratch.Root, "decisions"));
        NpgsqlCommand[] held = [.. new[] { first, second }.Select(one => StepsByHand.Update(one.CreateCommand(), 0))];
        await Task.WhenAll(held.Select(update => update.PrepareAsync(cancellation)));
        StepsByHand byHand = new([orders, stock], decisions);
        XaDatabase[] databases =
            [new("orders", orders, PostgreSqlDialect.Instance), new("stock", stock, PostgreSqlDialect.Instance)];
        Way[] ways =
        [
            new("by hand, connections held", (clock, row) => byHand.RunAsync(clock, row, held)),
            new("by hand, from the pool", byHand.RunPooledAsync),
            new("embedded", new StepsOfAction(embedded.Client, databases).RunAsync),
            new("service", new StepsOfAction(service.Client, databases).RunAsync),
        ];

        await TimeAsync(ways, cancellation); // until the runtime has compiled them
        Report(report, ways, await TimeAsync(ways, cancellation));
    }

    private static async Task<StepClock[]> TimeAsync(Way[] ways, CancellationToken cancellation)
    {
        StepClock[] clocks = [.. ways.Select(_ => new StepClock())];
        for (int turn = 0; turn < Rounds * ways.Length; turn++)
        {
            cancellation.ThrowIfCancellationRequested();
            for (int row = 0; row < InARow; row++)
            {
                await clocks[turn % ways.Length].TimeAsync(ways[turn % ways.Length].Transaction, row);
            }
        }

        return clocks;
    }

    private static void Report(IReport report, Way[] ways, StepClock[] clocks)
    {
        foreach ((Way way, StepClock clock) in ways.Zip(clocks))
        {
            foreach (Step step in Enum.GetValues<Step>())
            {
                double us = clock.MedianUs(step), least = clocks[0].MedianUs(step);
                report.Add(new Figure(
                    $"{way.Name}: {step}, p50", us, "us", $"{ways[0].Name}: {DbFigures.Text(least)}",
                    Math.Round(us / least, 2), null, true));
            }
        }
    }

    private sealed record Way(string Name, Func<StepClock, int, Task> Transaction);
}
