using Ccr.Bench.Db;
using Ccr.Bench.TwoNode;

namespace Ccr.Bench.Replicas;

/// <summary>Two applications keep their logs in a third database. One of them cannot reach it (ADR 0031).</summary>
internal sealed class OutageBenchmark : IBenchmark
{
    private const double TurnSeconds = 0.4;
    private const int FirstPairs = 9;

    /// <summary>A store that hangs is down after five seconds.</summary>
    private static readonly TimeSpan Noticed = TimeSpan.FromSeconds(6);

    public string Name => "replicas-outage";

    public string Group => ReplicaServers.Group;

    public string Summary => "Transactions over two databases: a third one, the store, down against up";

    public async Task RunAsync(IReport report, CancellationToken cancellation)
    {
        await using ReplicaServers servers = await ReplicaServers.StartAsync();
        using Relay cut = new(servers.All[0].Port), whole = new(servers.All[0].Port);
        using ChildProcess down = await StartAsync(servers, "down", cut), up = await StartAsync(servers, "up", whole);
        report.Progress($"{Name}: warming up");
        await ThroughputBenchmark.WarmUpAsync([down, up], [down, up], 8);
        await RequireListsAsync(servers, areThere: false);
        cut.Cut(true);
        await Task.Delay(Noticed, cancellation);
        PairedFigure first = new("from 6 s after the store began to hang, 8 clients", "a second", "store up");
        for (int pair = 0; pair < FirstPairs; pair++)
        {
            await first.AddAsync(
                () => ThroughputBenchmark.RateAsync(down, TurnSeconds, 8),
                () => ThroughputBenchmark.RateAsync(up, TurnSeconds, 8));
        }

        report.Add(first.AtLeast(0.9));
        await RequireListsAsync(servers, areThere: true);
        foreach (int clients in (int[])[1, 8, 64])
        {
            report.Progress($"{Name}: {DbFigures.Clients(clients)}");
            PairedFigure figure = new($"store down, {DbFigures.Clients(clients)}", "a second", "store up");
            double seconds = clients > 8 ? 2 * TurnSeconds : TurnSeconds;
            await ThroughputBenchmark.WarmUpAsync([down, up], [down, up], clients);
            for (int pair = 0; pair < (ReplicaServers.IsQuick ? 1 : 21); pair++)
            {
                cancellation.ThrowIfCancellationRequested();
                await figure.AddAsync(
                    () => ThroughputBenchmark.RateAsync(down, seconds, clients),
                    () => ThroughputBenchmark.RateAsync(up, seconds, clients));
            }

            report.Add(figure.AtLeast(0.95));
        }
    }

    private static Task<ChildProcess> StartAsync(ReplicaServers servers, string name, Relay store) =>
        ReplicaServers.StartReplicaAsync(
        [
            $"Ccr:Application={name}", servers.Setting(0), servers.Setting(1), "Ccr:LogDatabase=logs",
            $"ConnectionStrings:logs={servers.All[0].TcpConnectionString(more: $"Port={store.Port}")}",
        ]);

    /// <summary>Only standalone transactions list their databases, so this shows which path is measured.</summary>
    private static async Task RequireListsAsync(ReplicaServers servers, bool areThere)
    {
        const string Lists = "SELECT count(*) FROM ccr.decisions WHERE NOT committed AND forced ~ '^-?[0-9]+$'";
        if (await servers.NumberAsync(Lists) > 0 != areThere)
        {
            throw new InvalidOperationException($"The store is {(areThere ? "up" : "down")} for both applications.");
        }
    }
}
