using Ccr.Bench.Replicas;
using Ccr.Databases.Testing;

namespace Ccr.Bench.Load;

/// <summary>
/// An ASP.NET Core application with default settings on two PostgreSQL servers, driven by wrk. Each style of
/// transaction has its own process, and takes turns with its baseline.
/// </summary>
internal sealed class LoadBenchmark(int delayMs) : IBenchmark
{
    private const int TurnSeconds = 2;

    private static readonly int WarmUpSeconds = OtherBuild.IsShort ? 20 : 30, Pairs = OtherBuild.IsShort ? 3 : 5;
    private static readonly int[] Connections = [1, 8, 64, 512];

    public string Name => delayMs == 0 ? "load-loopback" : "load-delayed";

    public string Group => "load";

    public string Summary => "A web application with default settings under wrk, "
        + (delayMs == 0 ? "on loopback" : $"with {delayMs} ms added to each database reply");

    /// <summary>A server with room for the pools of two processes.</summary>
    internal static async Task<PostgreSqlCluster> StartServerAsync()
    {
        PostgreSqlCluster server = await PostgreSqlCluster.StartNewAsync("max_connections=250");
        await server.ExecuteAsync(
            "CREATE TABLE accounts (id int PRIMARY KEY, balance bigint); "
            + "INSERT INTO accounts SELECT n, 0 FROM generate_series(1, 10000) n; ANALYZE accounts");
        return server;
    }

    internal static Task<LoadApplication> StartAsync(
        int orders, int stock, bool usesCcr, params string[] settings) => LoadApplication.StartAsync(
    [
        .. settings,
        $"ConnectionStrings:orders=Host=127.0.0.1;Port={orders};Username=ccr;Database=postgres",
        $"ConnectionStrings:stock=Host=127.0.0.1;Port={stock};Username=ccr;Database=postgres",
        .. usesCcr ? ["Ccr:Databases:orders:Kind=postgresql", "Ccr:Databases:stock:Kind=postgresql"] : (string[])[],
    ]);

    public async Task RunAsync(IReport report, CancellationToken cancellation)
    {
        await CompareAsync(isScope: true, report, cancellation);
        await CompareAsync(isScope: false, report, cancellation);
    }

    private async Task CompareAsync(bool isScope, IReport report, CancellationToken cancellation)
    {
        await using PostgreSqlCluster orders = await StartServerAsync(), stock = await StartServerAsync();
        using DelayRelay first = new(orders.Port, delayMs), second = new(stock.Port, delayMs);
        (int one, int other) = delayMs == 0 ? (orders.Port, stock.Port) : (first.Port, second.Port);
        await using LoadApplication ccr = await StartAsync(one, other, usesCcr: true);
        await using LoadApplication plain = await StartAsync(one, other, usesCcr: false);
        (string title, string baseline) = isScope ? ("scope", "Npgsql's scope") : ("RunAsync", "two-phase SQL");
        title = $"{title}, {delayMs} ms";
        await TurnAsync(ccr, 64, WarmUpSeconds);
        await TurnAsync(plain, 64, WarmUpSeconds);

        List<(int Connections, Wrk Own, Wrk Baseline)> turns = [];
        for (int pair = 0; pair < Pairs; pair++)
        {
            foreach (int connections in Connections)
            {
                report.Progress($"{Name}: {title}, pair {pair + 1}, {connections} connections");
                Wrk? before = pair % 2 == 0 ? await TurnAsync(plain, connections) : null;
                Wrk own = await TurnAsync(ccr, connections);
                turns.Add((connections, own, before ?? await TurnAsync(plain, connections)));
            }
        }

        Report(report, title, baseline, isScope, turns.ToLookup(t => t.Connections, t => (t.Own, t.Baseline)));
        report.Add(Paired($"{title}: peak memory", "MiB", baseline, [(ccr.PeakMiB, plain.PeakMiB)]).AtMost(1.5));
        double failed = turns.Sum(turn => turn.Own.Failed);
        report.Add(new Figure($"{title}: failed requests", failed, "", null, null, "none", failed == 0));

        async Task<Wrk> TurnAsync(LoadApplication app, int connections, int seconds = TurnSeconds)
        {
            string path = "/transfer/" + (app == ccr ? (isScope ? "scope" : "run") : (isScope ? "npgsql" : "sql"));
            Wrk result = await Wrk.RunAsync(
                new Uri(app.Address, path), connections, connections > 64 ? 2 * seconds : seconds, cancellation);
            await app.GetAsync(path); // it queues behind the requests that wrk has left
            return result;
        }
    }

    private void Report(
        IReport report, string title, string baseline, bool isScope, ILookup<int, (Wrk Own, Wrk Baseline)> turns)
    {
        foreach (IGrouping<int, (Wrk Own, Wrk Baseline)> pairs in turns)
        {
            // While round trips are the limit, Ccr needs five, and two-phase SQL four.
            double target = isScope ? 1 : pairs.Key == 1 || (delayMs > 0 && pairs.Key == 8) ? 0.75 : 0.95;
            string name = $"{title}, {pairs.Key} connections";
            report.Add(Paired(name, "1/s", baseline, pairs.Select(p => (p.Own.PerSecond, p.Baseline.PerSecond)))
                .AtLeast(target));
            if (isScope)
            {
                report.Add(Paired($"{name}: p99", "ms", baseline, pairs.Select(p => (p.Own.P99Ms, p.Baseline.P99Ms)))
                    .AtMost(1.2));
            }
        }

        report.Add(Paired(
            $"{title}: overload", "1/s", "64 connections",
            turns[512].Zip(turns[64], (many, few) => (many.Own.PerSecond, few.Own.PerSecond))).AtLeast(0.9));
    }

    private static PairedFigure Paired(string name, string unit, string baseline, IEnumerable<(double, double)> pairs)
    {
        PairedFigure figure = new(name, unit, baseline);
        foreach ((double value, double against) in pairs)
        {
            figure.Add(value, against);
        }

        return figure;
    }
}
