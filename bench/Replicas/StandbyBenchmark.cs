using System.Data.Common;
using System.Diagnostics;
using Ccr.Databases.Testing;

namespace Ccr.Bench.Replicas;

/// <summary>
/// The cost of Ccr's wait for asynchronous standbys. Two servers have one standby each, which is synchronous in every
/// second turn.
/// </summary>
internal sealed class StandbyBenchmark : IBenchmark
{
    private static readonly string[] Names = ["orders", "stock"];
    private static readonly TimeSpan Turn = TimeSpan.FromSeconds(ReplicaServers.IsQuick ? 1 : 2);

    public string Name => "replicas-standbys";

    public string Group => ReplicaServers.Group;

    public string Summary => "Throughput with asynchronous standbys, against synchronous ones";

    public async Task RunAsync(IReport report, CancellationToken cancellation)
    {
        await using PostgreSqlCluster orders = await StartServerAsync(), stock = await StartServerAsync();
        await using PostgreSqlCluster first = await FollowAsync(orders), second = await FollowAsync(stock);
        await using CcrRuntime ccr = await CcrRuntime.StartAsync(
            builder => builder.UseName("shop").AddPostgreSql(Names[0], orders.ConnectionString())
                .AddPostgreSql(Names[1], stock.ConnectionString()),
            cancellation);
        foreach (int clients in (int[])[1, 8, 64])
        {
            report.Progress($"{Name}: {clients} clients");
            await MeasureAsync("");
            await MeasureAsync("*");
            PairedFigure figure = new($"asynchronous standbys, {clients} clients", "a second", "synchronous");
            for (int pair = 0; pair < (ReplicaServers.IsQuick ? 1 : 5); pair++)
            {
                await figure.AddAsync(() => MeasureAsync(""), () => MeasureAsync("*"));
            }

            report.Add((clients == 1 ? figure.WithoutTarget() : figure.AtLeast(0.8))
                .RatioInRow("Two databases with asynchronous standbys, against synchronous ones"));

            async Task<double> MeasureAsync(string synchronous)
            {
                await Task.WhenAll(ConfigureAsync(orders, synchronous), ConfigureAsync(stock, synchronous));
                long began = Stopwatch.GetTimestamp();
                int[] sales = await Task.WhenAll(
                    Enumerable.Range(0, clients).Select(client => SellAsync(ccr, client, began, cancellation)));
                return sales.Sum() / Stopwatch.GetElapsedTime(began).TotalSeconds;
            }
        }
    }

    private static async Task<PostgreSqlCluster> StartServerAsync()
    {
        PostgreSqlCluster server = await PostgreSqlCluster.StartNewAsync("wal_keep_size=256MB");
        await server.ExecuteAsync(
            "CREATE TABLE accounts (id int PRIMARY KEY, balance int); "
            + "INSERT INTO accounts SELECT generate_series(0, 63), 0");
        return server;
    }

    /// <summary>The standby flushes its WAL, as the primary does.</summary>
    private static async Task<PostgreSqlCluster> FollowAsync(PostgreSqlCluster primary)
    {
        PostgreSqlCluster standby =
            await primary.CopyAsync($"primary_conninfo=host={primary.SocketFolder} port={primary.Port} user=ccr");
        await standby.StartAsStandbyAsync();
        return standby;
    }

    private static async Task ConfigureAsync(PostgreSqlCluster primary, string synchronous)
    {
        await primary.ExecuteAsync($"ALTER SYSTEM SET synchronous_standby_names = '{synchronous}'");
        await primary.ExecuteAsync("SELECT pg_reload_conf()");
        await Until.TrueAsync(
            async () => await primary.ScalarAsync(
                "SELECT sync_state FROM pg_stat_replication WHERE state = 'streaming'")
                == (synchronous == "" ? "async" : "sync"),
            "the standby has its new role");
    }

    private static async Task<int> SellAsync(CcrRuntime ccr, int client, long began, CancellationToken cancellation)
    {
        int sales = 0;
        for (; Stopwatch.GetElapsedTime(began) < Turn; sales++)
        {
            await ccr.RunAsync(
                async cancel =>
                {
                    foreach (string name in Names)
                    {
                        await using DbCommand command = (await ccr.OpenAsync(name, cancel)).CreateCommand();
                        command.CommandText = $"UPDATE accounts SET balance = balance + 1 WHERE id = {client}";
                        await command.ExecuteNonQueryAsync(cancel);
                    }
                },
                cancellation);
        }

        return sales;
    }
}
