using System.Data.Common;
using System.Diagnostics;
using Ccr.Bench.Log;
using Ccr.Bench.Replicas;
using Ccr.Databases.Testing;

namespace Ccr.Bench.Db;

/// <summary>Each client updates its own row in two databases. Ccr keeps its log in the first server.</summary>
internal sealed class OnePhaseBenchmark : IBenchmark
{
    private const int ClientsMax = 64;
    private const double TurnSeconds = 0.3, WarmSecondsPerPair = 0.3;
    private const string Commits = "two plain commits";

    public string Name => "one-phase";

    public string Group => "db";

    public string Summary => "A one-phase PostgreSQL database or a SQLite file beside a prepared PostgreSQL database";

    public async Task RunAsync(IReport report, CancellationToken cancellation)
    {
        string[] settings = [$"max_connections={3 * ClientsMax}", $"max_prepared_transactions={2 * ClientsMax}"];
        await using PostgreSqlCluster first = await PostgreSqlCluster.StartNewAsync(settings);
        await using PostgreSqlCluster second = await PostgreSqlCluster.StartNewAsync(settings);
        await first.ExecuteAsync("CREATE DATABASE hosted");
        using LogScratch scratch = new();
        await using CcrRuntime ccr = await CcrRuntime.StartAsync(
            ccr => ccr.UseName("one-phase")
                .AddPostgreSql("orders", first.ConnectionString()).AddPostgreSql("stock", second.ConnectionString())
                .AddOnePhasePostgreSql("hosted", first.ConnectionString("hosted"))
                .AddSqlite("wal", $"Data Source={scratch.Root}/wal.db")
                .AddSqlite("journal", $"Data Source={scratch.Root}/journal.db"),
            cancellation);
        await CreateTablesAsync(ccr, cancellation);
        await CompareAsync(
            "PostgreSQL", Atomic("hosted", "stock"), "default", Atomic("orders", "stock"), 0.95, 13,
            "One-phase PostgreSQL, against an ordinary deciding database");
        await CompareAsync("SQLite journal, last", Atomic("stock", "journal"), Commits, Plain("journal"), 0.5, 5);
        await CompareAsync(
            "SQLite WAL, last", Atomic("stock", "wal"), Commits, Plain("wal"), 0.5, 5,
            "SQLite in WAL mode and opened last, against separate commits");
        await CompareAsync("SQLite WAL, first", Atomic("wal", "stock"), Commits, Plain("wal"), 0.5, 3);

        async Task CompareAsync(
            string name, Func<int, Task> work, string against, Func<int, Task> baseline, double target, int pairs,
            string? row = null)
        {
            await RateAsync(work, ClientsMax, pairs * WarmSecondsPerPair);
            await RateAsync(baseline, ClientsMax, pairs * WarmSecondsPerPair);
            foreach (int clients in (int[])[1, 8, ClientsMax])
            {
                report.Progress($"{name}: {DbFigures.Clients(clients)}");
                PairedFigure figure = new($"{name}, {DbFigures.Clients(clients)}", "a second", against);
                double seconds = clients < ClientsMax ? TurnSeconds : 2 * TurnSeconds;
                for (int pair = 0; pair < (ReplicaServers.IsQuick ? 3 : pairs); pair++)
                {
                    await figure.AddAsync(
                        () => RateAsync(work, clients, seconds), () => RateAsync(baseline, clients, seconds));
                }

                report.Add(figure.AtLeast(target).RatioInRow(row));
            }
        }

        Func<int, Task> Atomic(string one, string other) => client => ccr.RunAsync(
            async cancel =>
            {
                await ExecuteAsync(await ccr.OpenAsync(one, cancel), Update(client));
                await ExecuteAsync(await ccr.OpenAsync(other, cancel), Update(client));
            },
            cancellation);

        // Two local transactions in sequence, so SQLite's write lock is free while PostgreSQL works.
        Func<int, Task> Plain(string file) => async client =>
        {
            await using DbConnection one = await ccr.Database(file).Source.OpenConnectionAsync(cancellation);
            await using (DbTransaction inOne = await one.BeginTransactionAsync(cancellation))
            {
                await ExecuteAsync(one, Update(client));
                await inOne.CommitAsync(cancellation);
            }

            await using DbConnection other = await ccr.Database("stock").Source.OpenConnectionAsync(cancellation);
            await using DbTransaction inOther = await other.BeginTransactionAsync(cancellation);
            await ExecuteAsync(other, Update(client));
            await inOther.CommitAsync(cancellation);
        };
    }

    private static async Task CreateTablesAsync(CcrRuntime ccr, CancellationToken cancellation)
    {
        string rows = string.Join(',', Enumerable.Range(0, ClientsMax).Select(id => $"({id}, 0)"));
        foreach (string name in (string[])["orders", "stock", "hosted", "wal", "journal"])
        {
            await using DbConnection connection = await ccr.Database(name).Source.OpenConnectionAsync(cancellation);
            await ExecuteAsync(connection, (name == "wal" ? "PRAGMA journal_mode = WAL; " : "")
                + $"CREATE TABLE t (id int PRIMARY KEY, n int); INSERT INTO t VALUES {rows}");
        }
    }

    private static string Update(int client) => $"UPDATE t SET n = n + 1 WHERE id = {client}";

    private static async Task ExecuteAsync(DbConnection connection, string sql)
    {
        await using DbCommand command = connection.CreateCommand();
        command.CommandText = sql;
        await command.ExecuteNonQueryAsync();
    }

    /// <summary>The last transactions do not count: SQLite's driver may sleep for half a turn before one.</summary>
    private static async Task<double> RateAsync(Func<int, Task> work, int clients, double seconds)
    {
        long began = Stopwatch.GetTimestamp();
        int[] counts = await Task.WhenAll(Enumerable.Range(0, clients).Select(client => Task.Run(async () =>
        {
            int count = -1;
            do
            {
                await work(client);
                count++;
            }
            while (Stopwatch.GetElapsedTime(began).TotalSeconds < seconds);
            return count;
        })));
        return Math.Max(1, counts.Sum()) / seconds;
    }
}
