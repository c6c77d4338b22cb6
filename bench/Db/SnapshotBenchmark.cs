using System.Collections.Concurrent;
using System.Data.Common;
using System.Diagnostics;
using Ccr.Bench.Replicas;
using Ccr.Databases.Testing;

namespace Ccr.Bench.Db;

/// <summary>Eight clients update a row in each of two PostgreSQL servers, beside different readers.</summary>
internal sealed class SnapshotBenchmark : IBenchmark
{
    private const int Writers = 8, Readers = 64, Rows = 50_000;
    private const string Query = "SELECT sum(v) FROM account WHERE id < 8";

    private readonly ConcurrentQueue<double> _commitsMs = [], _pausesMs = [];
    private CcrRuntime _ccr = null!;

    public string Name => "db-snapshots";

    public string Group => "db";

    public string Summary => "What ReadAsync costs the writers, and how long it pauses their commits";

    private static int Pairs => ReplicaServers.IsQuick ? 1 : 5;

    public async Task RunAsync(IReport report, CancellationToken cancellation)
    {
        await using ReplicaServers servers = await ReplicaServers.StartAsync();
        await GrowAsync(servers, Rows);
        await using CcrRuntime ccr = _ccr = await CcrRuntime.StartAsync(
            builder => builder.UseName("snapshots").AddPostgreSql(DbAddresses.Names[0], servers.ConnectionTo(0))
                .AddPostgreSql(DbAddresses.Names[1], servers.ConnectionTo(1)),
            cancellation);
        ccr.Parts.Snapshots.Queue.Barrier.Paused = pause => _pausesMs.Enqueue(pause.TotalMilliseconds);
        report.Progress($"{Name}: warming up");
        await TurnAsync(ReplicaServers.IsQuick ? 1 : 15, readers: 2, SnapshotAsync);

        PairedFigure few = new("commits beside one snapshot a second", "a second", "no reader");
        PairedFigure many = new($"commits beside {Readers} readers of snapshots", "a second", "plain readers");
        PairedFigure pause = new("median pause", "ms", "median commit");
        PairedFigure larger = new("median pause with ten times the rows", "ms", "before");
        List<double> pauses = [];
        for (int pair = 0; pair < Pairs; pair++)
        {
            pauses.Add(await MedianPauseAsync());
            pause.Add(pauses[^1], Median(_commitsMs));
        }

        for (int pair = 0; pair < 3 * Pairs; pair++)
        {
            await few.AddAsync(
                () => TurnAsync(1, 1, SnapshotAsync, everyMs: 1_000), () => TurnAsync(1, 0, SnapshotAsync));
        }

        for (int pair = 0; pair < Pairs; pair++)
        {
            await many.AddAsync(
                () => TurnAsync(1.5, Readers, SnapshotAsync), () => TurnAsync(1.5, Readers, PlainAsync));
        }

        await GrowAsync(servers, 10 * Rows);
        foreach (double before in pauses)
        {
            larger.Add(await MedianPauseAsync(), before);
        }

        report.Add(few.AtLeast(0.95).RatioInRow("Commits beside one snapshot a second, against no reader"));
        report.Add(many.AtLeast(0.7)
            .RatioInRow("Commits beside 64 readers of snapshots, against 64 plain readers, which run more queries"));
        report.Add(pause.AtMost(2).RatioInRow("The median pause, against the median commit"));
        report.Add(larger.AtMost(1.2).RatioInRow("The median pause with ten times the rows, against before"));
    }

    private static double Median(IEnumerable<double> values) =>
        values.Order().ToArray() is [_, ..] sorted ? sorted[sorted.Length / 2] : double.NaN;

    private static async Task GrowAsync(ReplicaServers servers, int rows)
    {
        foreach ((PostgreSqlCluster server, string name) in servers.All.Zip(DbAddresses.Names))
        {
            await server.ExecuteAsync(
                $"INSERT INTO account SELECT generate_series((SELECT max(id) + 1 FROM account), {rows}), 0", name);
            await server.ExecuteAsync("CHECKPOINT");
        }
    }

    private static async Task ExecuteAsync(DbConnection connection, string sql)
    {
        await using DbCommand command = connection.CreateCommand();
        command.CommandText = sql;
        await command.ExecuteScalarAsync();
    }

    private async Task<double> MedianPauseAsync()
    {
        await TurnAsync(1.5, 1, SnapshotAsync, everyMs: 100);
        return Median(_pausesMs);
    }

    private async Task InBothAsync(string sql)
    {
        foreach (string name in DbAddresses.Names.Take(2))
        {
            await ExecuteAsync(await _ccr.OpenAsync(name), sql);
        }
    }

    private Task SnapshotAsync() => _ccr.ReadAsync([.. DbAddresses.Names.Take(2)], _ => InBothAsync(Query));

    private async Task PlainAsync()
    {
        foreach (string name in DbAddresses.Names.Take(2))
        {
            await using DbConnection connection = await _ccr.Database(name).Source.OpenConnectionAsync();
            await ExecuteAsync(connection, Query);
        }
    }

    /// <summary>Returns the writers' commits a second.</summary>
    private async Task<double> TurnAsync(double seconds, int readers, Func<Task> read, int everyMs = 0)
    {
        await (readers > 0 ? read() : Task.CompletedTask); // a steady reader has its connections open
        _commitsMs.Clear();
        _pausesMs.Clear();
        long began = Stopwatch.GetTimestamp();
        await Task.WhenAll(
            Enumerable.Range(0, Writers).Select(row => RepeatAsync(() => WriteAsync(row))).Concat(
                Enumerable.Range(0, readers).Select(_ => RepeatAsync(ReadAsync))));
        return _commitsMs.Count / seconds;

        Task ReadAsync() => Task.WhenAll(read(), Task.Delay(everyMs));

        Task RepeatAsync(Func<Task> step) => Task.Run(async () =>
        {
            while (Stopwatch.GetElapsedTime(began).TotalSeconds < seconds)
            {
                await step();
            }
        });
    }

    /// <summary>Records the time from the end of the work until RunAsync returns.</summary>
    private async Task WriteAsync(int row)
    {
        long worked = await _ccr.RunAsync(async _ =>
        {
            await InBothAsync($"UPDATE account SET v = v + 1 WHERE id = {row}");
            return Stopwatch.GetTimestamp();
        });
        _commitsMs.Enqueue(Stopwatch.GetElapsedTime(worked).TotalMilliseconds);
    }
}
