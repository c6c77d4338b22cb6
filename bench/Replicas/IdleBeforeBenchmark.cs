using Ccr.Bench.TwoNode;
using Ccr.Databases.Testing;

namespace Ccr.Bench.Replicas;

/// <summary>The statements of idle replicas, against those of the last release or <see cref="OtherBuild"/>.</summary>
internal sealed class IdleBeforeBenchmark : IBenchmark
{
    private const int Replicas = 3;

    public string Name => "replicas-idle-before";

    public string Group => ReplicaServers.Group;

    public string Summary => "Statements that idle replicas send to their servers, against the last release";

    public async Task RunAsync(IReport report, CancellationToken cancellation)
    {
        report.Progress($"{Name}: building the other version, once");
        string before = await OtherBuild.BenchAsync()
            ?? await ReleaseBuild.OfAsync(ReleaseBuild.Last, "bench", "ccr-bench.dll");
        await using ReplicaServers own = await ReplicaServers.StartAsync(), other = await ReplicaServers.StartAsync();
        report.Progress($"{Name}: counting");

        // Both start together, so their periodic scans fall alike.
        int[] counts = await Task.WhenAll(CountAsync(own, null, cancellation), CountAsync(other, before, cancellation));
        report.Add(new Figure(
            $"statements of {Replicas} idle replicas at both servers", counts[0], "statements", $"before: {counts[1]}",
            Math.Round((double)counts[0] / counts[1], 2), "1 or less", counts[0] > 0 && counts[0] <= counts[1]));
    }

    private static async Task<int> CountAsync(ReplicaServers servers, string? bench, CancellationToken cancellation)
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
                await server.ExecuteAsync("SELECT pg_reload_conf()");
            }

            int Statements() => servers.All.Sum(server => IdleBenchmark.StatementsIn(server.LogFile));
            await Task.Delay(TimeSpan.FromSeconds(5), cancellation);
            int first = Statements();
            await Task.Delay(TimeSpan.FromSeconds(ReplicaServers.IsQuick ? 5 : 40), cancellation);
            return Statements() - first;
        }
        finally
        {
            replicas.ForEach(replica => replica.Dispose());
        }
    }
}
