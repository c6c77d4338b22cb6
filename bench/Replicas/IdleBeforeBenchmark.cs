using Ccr.Bench.TwoNode;
using Ccr.Databases.Testing;

namespace Ccr.Bench.Replicas;

/// <summary>The load of idle replicas on their servers, against the last release or <see cref="OtherBuild"/>.</summary>
internal sealed class IdleBeforeBenchmark : IBenchmark
{
    private const int Replicas = 3;

    private static readonly string[] Counted = ["statements", "connections"];

    public string Name => "replicas-idle-before";

    public string Group => ReplicaServers.Group;

    public string Summary => "Statements and new connections of idle replicas, against the last release";

    public async Task RunAsync(IReport report, CancellationToken cancellation)
    {
        report.Progress($"{Name}: building the other version, once");
        string before = await OtherBuild.BenchAsync()
            ?? await ReleaseBuild.OfAsync(ReleaseBuild.Last, "bench", "ccr-bench.dll");
        await using ReplicaServers own = await ReplicaServers.StartAsync(), other = await ReplicaServers.StartAsync();
        report.Progress($"{Name}: counting");

        // Both start together, so their periodic scans fall alike.
        int[][] counts = await Task.WhenAll(
            CountAsync(own, null, cancellation), CountAsync(other, before, cancellation));
        foreach ((string what, int now, int then) in Counted.Zip(counts[0], counts[1]))
        {
            report.Add(new Figure(
                $"{what} of {Replicas} idle replicas at both servers", now, what, $"before: {then}",
                Math.Round((double)now / then, 2), "1.1 or less", now > 0 && now <= 1.1 * then));
        }
    }

    private static async Task<int[]> CountAsync(
        ReplicaServers servers, string? bench, CancellationToken cancellation)
    {
        List<ChildProcess> replicas = [];
        try
        {
            while (replicas.Count < Replicas)
            {
                replicas.Add(await ReplicaServers.StartReplicaAsync(
                    ["Ccr:Application=shop", servers.Setting(0), servers.Setting(1)], bench));
                await replicas[^1].AskAsync("0.5 1");
            }

            await servers.RequireStoreAsync("shop");
            foreach (PostgreSqlCluster server in servers.All)
            {
                await server.ExecuteAsync("ALTER SYSTEM SET log_statement = 'all'");
                await server.ExecuteAsync("ALTER SYSTEM SET log_connections = on");
                await server.ExecuteAsync("SELECT pg_reload_conf()");
            }

            int[] Count() =>
            [
                servers.All.Sum(server => IdleBenchmark.StatementsIn(server.LogFile)),
                servers.All.SelectMany(server => File.ReadLines(server.LogFile))
                    .Count(line => line.Contains("LOG:  connection received", StringComparison.Ordinal)),
            ];
            await Task.Delay(TimeSpan.FromSeconds(5), cancellation);
            int[] first = Count();
            await Task.Delay(TimeSpan.FromSeconds(ReplicaServers.IsQuick ? 5 : 120), cancellation);
            return [.. Count().Zip(first, (now, then) => now - then)];
        }
        finally
        {
            replicas.ForEach(replica => replica.Dispose());
        }
    }
}
