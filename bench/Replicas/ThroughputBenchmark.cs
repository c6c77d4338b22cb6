using System.Globalization;
using Ccr.Bench.Db;
using Ccr.Bench.Log;
using Ccr.Bench.TwoNode;
using Ccr.Demo;

namespace Ccr.Bench.Replicas;

/// <summary>An application with its log in the store, against a directory or <see cref="OtherBuild"/>.</summary>
/// <param name="hasService">True: the second database belongs to a service that is called over HTTP.</param>
internal sealed class ThroughputBenchmark(bool hasService) : IBenchmark
{
    private const double TurnSeconds = 0.4, WarmSeconds = 4, IdleJitSeconds = 0.3;
    private const int WarmRoundsMax = 20;

    public string Name => hasService ? "replicas-services" : "replicas-throughput";

    public string Group => ReplicaServers.Group;

    public string Summary =>
        $"Transactions over two {(hasService ? "services" : "databases")}: store against directory";

    public async Task RunAsync(IReport report, CancellationToken cancellation)
    {
        string? before = await OtherBuild.BenchAsync();
        string baseline = before is null ? "directory" : "before";
        await using ReplicaServers servers = await ReplicaServers.StartAsync();
        using LogScratch scratch = new();
        List<ChildProcess> all = [];
        try
        {
            ChildProcess store = await StartAsync(servers, all, "store", null, null);
            ChildProcess other = await StartAsync(servers, all, baseline, before is null ? scratch.Root : null, before);
            await servers.RequireStoreAsync("store");
            await (hasService ? servers.RequireStoreAsync("store-depot", which: 1) : Task.CompletedTask);
            report.Progress($"{Name}: warming up");
            await Task.WhenAll(RateAsync(store, WarmSeconds, 1), RateAsync(other, WarmSeconds, 1));
            foreach (int clients in OtherBuild.IsShort ? [1, 64] : (int[])[1, 8, 64])
            {
                report.Progress($"{Name}: {DbFigures.Clients(clients)}");
                PairedFigure figure = new(
                    $"two {(hasService ? "services" : "databases")}, {DbFigures.Clients(clients)}", "a second",
                    baseline);
                double seconds = ReplicaServers.IsQuick ? WarmSeconds : clients > 8 ? 2 * TurnSeconds : TurnSeconds;
                await WarmUpAsync(all, [store, other], clients);
                for (int pair = 0; pair < (ReplicaServers.IsQuick ? 1 : OtherBuild.IsShort ? 11 : 21); pair++)
                {
                    cancellation.ThrowIfCancellationRequested();
                    await figure.AddAsync(
                        () => RateAsync(store, seconds, clients), () => RateAsync(other, seconds, clients));
                }

                report.Add(figure.AtLeast(before is not null ? 0.97 : hasService ? 0.8 : 0.95));
            }
        }
        finally
        {
            all.Reverse(); // callers first
            all.ForEach(process => process.Dispose());
        }
    }

    /// <summary>Runs the load until the JIT compilers of all processes are nearly idle.</summary>
    internal static async Task WarmUpAsync(List<ChildProcess> all, ChildProcess[] callers, int clients)
    {
        double before = double.MinValue, now = await JitSecondsAsync();
        for (int left = ReplicaServers.IsQuick ? 1 : WarmRoundsMax; left > 0 && now - before > IdleJitSeconds; left--)
        {
            await Task.WhenAll(callers.Select(caller => RateAsync(caller, WarmSeconds, clients)));
            (before, now) = (now, await JitSecondsAsync());
        }

        async Task<double> JitSecondsAsync() =>
            (await Task.WhenAll(all.Select(process => process.AskAsync(ReplicaPart.JitTime))))
            .Sum(line => double.Parse(line, CultureInfo.InvariantCulture));
    }

    internal static async Task<double> RateAsync(ChildProcess process, double seconds, int clients) =>
        LoadResult.OfLine(await process.AskAsync(string.Create(CultureInfo.InvariantCulture, $"{seconds} {clients}")))
            .PerSecond;

    /// <summary>Returns the caller. Managers with a directory have fixed names and addresses.</summary>
    private async Task<ChildProcess> StartAsync(
        ReplicaServers servers, List<ChildProcess> all, string name, string? directory, string? bench)
    {
        const string Volatile = "Ccr:AllowVolatileDirectory=true";
        (string url, string manager) = ($"http://127.0.0.1:{KeptPort.Take()}/", $"127.0.0.1:{KeptPort.Take()}");
        string[] Only(params string[] settings) => directory is null ? [] : [.. settings, Volatile];

        if (hasService)
        {
            all.Add(await ReplicaServers.StartReplicaAsync(
            [
                $"Ccr:Application={name}-depot", servers.Setting(1), $"Urls={url}",
                .. Only($"Ccr:LogFolder={directory}/depot", $"Ccr:Listen={manager}"),
            ], bench));
        }

        string[] second = hasService
            ? [
                $"Ccr:Services:depot={url}",
                .. Only($"Ccr:Listen=127.0.0.1:{KeptPort.Take()}", $"Ccr:Peers:{name}-depot-1={manager}"),
            ]
            : [servers.Setting(1)];
        all.Add(await ReplicaServers.StartReplicaAsync(
            [$"Ccr:Application={name}", servers.Setting(0), .. second, .. Only($"Ccr:LogFolder={directory}/shop")],
            bench));
        return all[^1];
    }
}
