using System.Globalization;
using Ccr.Bench.Db;
using Ccr.Bench.TwoNode;
using Ccr.Databases.Testing;

namespace Ccr.Bench.Replicas;

/// <summary>More workers than the pooler has sessions wait for one row, in the database that is the store.</summary>
internal sealed class HotRowBenchmark : IBenchmark
{
    private const int Sessions = 20, Workers = 36, Pairs = 5;
    private const double TurnSeconds = 2.5, WarmSeconds = 6;

    public string Name => "replicas-hot-row";

    public string Group => ReplicaServers.Group;

    public string Summary => "Transactions on one row behind PgBouncer, against direct connections";

    public async Task RunAsync(IReport report, CancellationToken cancellation)
    {
        await using ReplicaServers servers = await ReplicaServers.StartAsync();
        await using PgBouncer first = await PgBouncer.StartAsync(servers.All[0], Sessions);
        await using PgBouncer second = await PgBouncer.StartAsync(servers.All[1], Sessions);
        using ChildProcess pooled = await StartAsync("pooled", first.ConnectionString(), second.ConnectionString());
        using ChildProcess direct =
            await StartAsync("direct", servers.All[0].TcpConnectionString(), servers.All[1].TcpConnectionString());
        await servers.RequireStoreAsync("pooled");
        report.Progress($"{Name}: warming up");
        await RateAsync(pooled, WarmSeconds);
        await RateAsync(direct, WarmSeconds);
        PairedFigure figure = new($"one row, {Workers} workers, {Sessions} pooled sessions", "a second", "direct");
        for (int pair = 0; pair < (ReplicaServers.IsQuick ? 1 : Pairs); pair++)
        {
            cancellation.ThrowIfCancellationRequested();
            await figure.AddAsync(() => RateAsync(pooled, TurnSeconds), () => RateAsync(direct, TurnSeconds));
        }

        report.Add(figure.AtLeast(0.5));
    }

    private static Task<ChildProcess> StartAsync(string name, params string[] connections) =>
        ReplicaServers.StartReplicaAsync(
        [
            $"Ccr:Application={name}", $"{ReplicaPart.OnlyRow}=0",
            .. connections.Select((one, which) => ReplicaServers.Setting(which, one)),
        ]);

    private static async Task<double> RateAsync(ChildProcess process, double seconds) => LoadResult.OfLine(
        await process.AskAsync(string.Create(CultureInfo.InvariantCulture, $"{seconds} {Workers}"))).PerSecond;
}
