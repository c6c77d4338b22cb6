using System.Diagnostics;
using Ccr.Bench.Db;
using Ccr.Bench.TwoNode;
using Ccr.Databases.Testing;
using Ccr.Demo;

namespace Ccr.Bench.Replicas;

/// <summary>How long rows stay locked when a replica is killed during a clean switchover of the store.</summary>
internal sealed class StoreSwitchoverBenchmark : IBenchmark
{
    private const int Trials = 4;
    private const double TargetSeconds = 10;

    /// <summary>The other replica has seen the victim, and has had a heartbeat on this primary.</summary>
    private static readonly TimeSpan TwoHeartbeats = TimeSpan.FromSeconds(2.4);

    public string Name => "replicas-switchover";

    public string Group => ReplicaServers.Group;

    public string Summary => "Time until locks are free after a switchover in which a replica was killed";

    public async Task RunAsync(IReport report, CancellationToken cancellation)
    {
        await using ReplicaServers servers = await ReplicaServers.StartAsync();
        await using PostgreSqlQuorum standbys = await PostgreSqlQuorum.StartAsync(servers.All[0]);
        string[] settings = ["Ccr:Application=shop", servers.Setting(0), servers.Setting(1)];
        using ChildProcess survivor = await ReplicaServers.StartReplicaAsync(settings);
        await servers.RequireStoreAsync("shop");
        RowLocks locks = new(servers.ConnectionTo(0), servers.ConnectionTo(1));
        double[] seconds = new double[ReplicaServers.IsQuick ? 1 : Trials];
        for (int i = 0; i < seconds.Length; i++)
        {
            report.Progress($"{Name}: {i + 1} of {seconds.Length}");
            using ChildProcess victim = await ReplicaServers.StartReplicaAsync(settings);
            try
            {
                await standbys.StreamsAsync();
                await victim.AskAsync(ReplicaPart.Endless);
                await Task.Delay(TwoHeartbeats, cancellation);
                await locks.CatchAsync(
                    () => victim.SignalAsync("STOP"), () => victim.SignalAsync("CONT"), cancellation);
                await servers.All[0].StopAsync();
            }
            finally
            {
                victim.Kill();
            }

            await standbys.PromoteAsync(i % 2);
            seconds[i] = (await locks.ReleasedAsync(Stopwatch.GetTimestamp(), cancellation)).TotalSeconds;
        }

        report.Add(Of("median", LoadResult.Middle(seconds)));
        report.Add(Of("longest", seconds.Max())
            .ValueInRow("`kill -9` during a clean switchover of the store, in four trials"));

        Figure Of(string which, double value) => new(
            $"locks free after the new primary accepts writes, {which}", Math.Round(value, 1), "s",
            $"of {seconds.Length}", null, $"{DbFigures.Text(TargetSeconds)} s or less", value <= TargetSeconds);
    }
}
