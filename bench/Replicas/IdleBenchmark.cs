using System.Diagnostics;
using Ccr.Bench.Db;
using Ccr.Databases.Testing;

namespace Ccr.Bench.Replicas;

/// <summary>What idle replicas cost the store's server. All of them run in this process.</summary>
internal sealed class IdleBenchmark : IBenchmark
{
    private const double TargetOfOne = 3;

    public string Name => "replicas-idle";

    public string Group => ReplicaServers.Group;

    public string Summary => "Statements a second that 100 idle replicas send to the store's server";

    public async Task RunAsync(IReport report, CancellationToken cancellation)
    {
        (int count, int seconds) = ReplicaServers.IsQuick ? (5, 5) : (100, 30); // the longest period of a scan
        await using ReplicaServers servers = await ReplicaServers.StartAsync();
        List<CcrRuntime> replicas = [];
        try
        {
            while (replicas.Count < count)
            {
                report.Progress($"{Name}: starting replica {replicas.Count + 1}");
                replicas.Add(await StartAsync(servers, cancellation));
                await ReplicaPart.TransactAsync(replicas[^1], DbAddresses.Names, null, replicas.Count);
            }

            await servers.RequireStoreAsync("shop");
            report.Progress($"{Name}: counting");
            PostgreSqlCluster store = servers.All[0];
            await store.ExecuteAsync("ALTER SYSTEM SET log_statement = 'all'");
            await store.ExecuteAsync("SELECT pg_reload_conf()");
            await Task.Delay(TimeSpan.FromSeconds(3), cancellation);
            (int before, long since) = (StatementsIn(store.LogFile), Stopwatch.GetTimestamp());
            await Task.Delay(TimeSpan.FromSeconds(seconds), cancellation);
            double rate = (StatementsIn(store.LogFile) - before) / Stopwatch.GetElapsedTime(since).TotalSeconds;
            report.Add(new Figure(
                $"statements of {count} idle replicas at the store's server", Math.Round(rate), "a second", null, null,
                $"{DbFigures.Text(TargetOfOne * count)} or fewer", rate > 0 && rate <= TargetOfOne * count));
        }
        finally
        {
            await Task.WhenAll(replicas.Select(one => one.DisposeAsync().AsTask()));
        }
    }

    /// <summary>The README's program.</summary>
    internal static Task<CcrRuntime> StartAsync(ReplicaServers servers, CancellationToken cancellation) =>
        CcrRuntime.StartAsync(
            ccr => ccr.UseName("shop")
                .AddPostgreSql(DbAddresses.Names[0], servers.ConnectionTo(0))
                .AddPostgreSql(DbAddresses.Names[1], servers.ConnectionTo(1)),
            cancellation);

    internal static int StatementsIn(string log) => File.ReadLines(log).Count(
        line => line.Contains("LOG:  statement: ", StringComparison.Ordinal)
            || line.Contains("LOG:  execute ", StringComparison.Ordinal));
}
