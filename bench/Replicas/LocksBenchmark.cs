using System.Diagnostics;
using Ccr.Bench.Db;
using Ccr.Bench.TwoNode;
using Ccr.Databases.Testing;
using Ccr.Demo;

namespace Ccr.Bench.Replicas;

/// <summary>How long rows stay locked when a replica fails with a prepared branch, and another one runs.</summary>
/// <param name="isKilled">False: it is paused, or cut off from its databases.</param>
internal sealed class LocksBenchmark(bool isKilled) : IBenchmark
{
    /// <summary>The other replica has seen the victim, and the failure falls anywhere between two heartbeats.</summary>
    private const int HeartbeatMs = 1_200;

    public string Name => isKilled ? "replicas-kill" : "replicas-pause";

    public string Group => ReplicaServers.Group;

    public string Summary =>
        $"Time until the locks of a {(isKilled ? "killed" : "paused or cut off")} replica are free";

    public async Task RunAsync(IReport report, CancellationToken cancellation)
    {
        if (await OtherBuild.BenchAsync() is { } before)
        {
            await RunAsync(report, before, cancellation);
        }

        await RunAsync(report, null, cancellation);
    }

    private async Task RunAsync(IReport report, string? bench, CancellationToken cancellation)
    {
        Figure Of(string name, double value, double[] all, double target) => new(
            bench is null ? name : $"before: {name}", Math.Round(value, 1), "s", $"of {all.Length}", null,
            $"{DbFigures.Text(target)} s or less", value <= target);

        await using ReplicaServers servers = await ReplicaServers.StartAsync();
        string[] direct = [servers.Setting(0), servers.Setting(1)];
        Trials trials = new(servers, bench, report, cancellation);
        if (isKilled)
        {
            double[] seconds = await trials.RunAsync("killed", 7, direct, Failure.Kill);
            report.Add(Of("locks free after kill -9, median", LoadResult.Middle(seconds), seconds, 2));
            report.Add(Of("locks free after kill -9, longest", seconds.Max(), seconds, 5)
                .ValueInRow("`kill -9`, in seven trials"));
            await using PgBouncer first = await PgBouncer.StartAsync(servers.All[0]);
            await using PgBouncer second = await PgBouncer.StartAsync(servers.All[1]);
            string[] pooled =
                [.. new[] { first, second }.Select((one, i) => ReplicaServers.Setting(i, one.ConnectionString()))];
            seconds = await trials.RunAsync("pooled", 2, pooled, Failure.Kill);
            report.Add(Of("locks free after kill -9 behind PgBouncer, longest", seconds.Max(), seconds, 10)
                .ValueInRow("`kill -9` behind PgBouncer, in two trials"));
        }
        else
        {
            double[] seconds = await trials.RunAsync("paused", 2, direct, Failure.Pause);
            report.Add(Of("locks free after a pause, longest", seconds.Max(), seconds, 10)
                .ValueInRow("A pause, in two trials"));
            seconds = await trials.RunAsync("cut", 2, direct, Failure.Cut);
            report.Add(Of("locks free after a partition, longest", seconds.Max(), seconds, 10)
                .ValueInRow("A partition from both servers, in two trials"));
        }
    }

    private enum Failure
    {
        Kill,
        Pause,
        Cut,
    }

    private sealed class Trials(ReplicaServers servers, string? bench, IReport report, CancellationToken cancellation)
    {
        private readonly RowLocks _locks = new(servers.ConnectionTo(0), servers.ConnectionTo(1));

        internal async Task<double[]> RunAsync(string application, int count, string[] databases, Failure failure)
        {
            string name = $"Ccr:Application={application}";
            using ChildProcess survivor = await ReplicaServers.StartReplicaAsync([name, .. databases], bench);
            await servers.RequireStoreAsync(application);
            double[] seconds = new double[ReplicaServers.IsQuick ? 1 : count];
            for (int i = 0; i < seconds.Length; i++)
            {
                report.Progress($"a replica is {application}, {i + 1} of {seconds.Length}");
                using Relay first = new(servers.All[0].Port), second = new(servers.All[1].Port);
                Relay[] relays = failure == Failure.Cut ? [first, second] : [];
                IEnumerable<string> own = relays.Length == 0 ? databases : relays.Select((relay, which) =>
                    ReplicaServers.Setting(which, servers.All[which].TcpConnectionString(more: $"Port={relay.Port}")));
                using ChildProcess victim = await ReplicaServers.StartReplicaAsync([name, .. own], bench);
                try
                {
                    seconds[i] = (await FailAsync(victim, relays, failure)).TotalSeconds;
                }
                finally
                {
                    victim.Kill();
                }
            }

            return seconds;
        }

        private async Task<TimeSpan> FailAsync(ChildProcess victim, Relay[] relays, Failure failure)
        {
            Task SetAsync(bool isStopped)
            {
                Array.ForEach(relays, relay => relay.Cut(isStopped));
                return failure == Failure.Cut ? Task.CompletedTask : victim.SignalAsync(isStopped ? "STOP" : "CONT");
            }

            await victim.AskAsync(ReplicaPart.Endless);
            await Task.Delay(HeartbeatMs + Random.Shared.Next(HeartbeatMs), cancellation);
            long since = await _locks.CatchAsync(() => SetAsync(true), () => SetAsync(false), cancellation);
            if (failure == Failure.Kill)
            {
                since = Stopwatch.GetTimestamp();
                victim.Kill();
            }

            return await _locks.ReleasedAsync(since, cancellation);
        }
    }
}
