using System.Data.Common;
using System.Diagnostics;
using Ccr.Bench.Replicas;

namespace Ccr.Bench.Db;

/// <summary>One client reads a row in each of two PostgreSQL servers. Nobody writes.</summary>
internal sealed class ReadBenchmark : IBenchmark
{
    private const int Reads = 15;
    private const string Query = "SELECT v FROM account WHERE id = 1";

    /// <summary>Longer than the time for which a pause keeps the next one away.</summary>
    private const int GapMs = 30;

    private static readonly string[] Names = [.. DbAddresses.Names.Take(2)];

    private CcrRuntime _ccr = null!;

    public string Name => "db-read";

    public string Group => "db";

    public string Summary => "The time of one ReadAsync of two rows, against the plain reads";

    public async Task RunAsync(IReport report, CancellationToken cancellation)
    {
        await using ReplicaServers servers = await ReplicaServers.StartAsync();
        await using CcrRuntime ccr = _ccr = await CcrRuntime.StartAsync(
            builder => builder.UseName("reads").AddPostgreSql(Names[0], servers.ConnectionTo(0))
                .AddPostgreSql(Names[1], servers.ConnectionTo(1)),
            cancellation);
        await ccr.RunAsync(_ => InBothAsync("UPDATE account SET v = v + 1 WHERE id = 1"), cancellation);
        report.Progress($"{Name}: warming up");
        for (long began = Stopwatch.GetTimestamp();
            Stopwatch.GetElapsedTime(began).TotalSeconds < (ReplicaServers.IsQuick ? 5 : 20);)
        {
            await MedianUsAsync(SnapshotAsync, gapMs: 0);
            await MedianUsAsync(PlainAsync, gapMs: 0);
        }

        foreach (int gapMs in (int[])[GapMs, 0])
        {
            string what = gapMs > 0 ? "One ReadAsync of two rows" : "ReadAsync of two rows in a loop";
            PairedFigure figure = new(what, "µs", "plain reads");
            for (int pair = 0; pair < (ReplicaServers.IsQuick ? 3 : 9); pair++)
            {
                await figure.AddAsync(
                    () => MedianUsAsync(SnapshotAsync, gapMs), () => MedianUsAsync(PlainAsync, gapMs));
            }

            report.Add((gapMs > 0 ? figure.AtMost(12) : figure.WithoutTarget())
                .RatioInRow($"{what}, against the time of the plain reads"));
        }
    }

    private static async Task<double> MedianUsAsync(Func<Task> read, int gapMs)
    {
        List<double> times = [];
        while (times.Count < Reads)
        {
            await Task.Delay(gapMs);
            long began = Stopwatch.GetTimestamp();
            await read();
            times.Add(Stopwatch.GetElapsedTime(began).TotalMicroseconds);
        }

        return LoadResult.Middle(times);
    }

    private static async Task ExecuteAsync(DbConnection connection, string sql)
    {
        await using DbCommand command = connection.CreateCommand();
        command.CommandText = sql;
        await command.ExecuteScalarAsync();
    }

    private async Task InBothAsync(string sql)
    {
        foreach (string name in Names)
        {
            await ExecuteAsync(await _ccr.OpenAsync(name), sql);
        }
    }

    private Task SnapshotAsync() => _ccr.ReadAsync(Names, _ => InBothAsync(Query));

    private async Task PlainAsync()
    {
        foreach (string name in Names)
        {
            await using DbConnection connection = await _ccr.Database(name).Source.OpenConnectionAsync();
            await ExecuteAsync(connection, Query);
        }
    }
}
