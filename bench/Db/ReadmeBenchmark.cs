using System.Diagnostics;
using Ccr.Bench.Replicas;
using Ccr.Databases.Testing;
using Ccr.Demo.Sales;

namespace Ccr.Bench.Db;

/// <summary>
/// The README's own program beside the same loop on plain Npgsql. Each is a process with default settings, and is
/// paused while another has its turn.
/// </summary>
internal sealed class ReadmeBenchmark : IBenchmark
{
    private static readonly int s_rounds = ReplicaServers.IsQuick ? 1 : 13, s_kills = ReplicaServers.IsQuick ? 1 : 3;
    private static readonly int s_warmUpSeconds = ReplicaServers.IsQuick ? 2 : 10;

    public string Name => "db-readme";

    public string Group => "db";

    public string Summary => "The README's program with default settings, beside plain Npgsql";

    public async Task RunAsync(IReport report, CancellationToken cancellation)
    {
        await using PostgreSqlCluster orders = await PostgreSqlCluster.StartNewAsync();
        await using PostgreSqlCluster stock = await PostgreSqlCluster.StartNewAsync();
        async Task<SalesDatabases> CreateAsync(string name)
        {
            SalesDatabases databases = new(orders, stock, name);
            await databases.CreateAsync();
            return databases;
        }

        await CompareAsync(
            await CreateAsync("own"), await CreateAsync("scope"), await CreateAsync("separate"), report, cancellation);

        SalesDatabases killed = await CreateAsync("killed");
        List<double> seconds = [];
        for (int kill = 0; kill < s_kills; kill++)
        {
            await killed.KillInCommitAsync(isDecided: true, cancellation);
            Stopwatch watch = Stopwatch.StartNew();
            await killed.RestartAsync(cancellation);
            seconds.Add(watch.Elapsed.TotalSeconds);
        }

        report.Add(new Figure(
            "start, recovery and exit after a kill", Math.Round(LoadResult.Middle(seconds), 1), "s", null, null,
            "the same sales", await killed.HaveSameSalesAsync())
            .ValueInRow("A restart that repairs a kill: the median of three"));
    }

    private static async Task CompareAsync(
        SalesDatabases own, SalesDatabases scope, SalesDatabases separate, IReport report,
        CancellationToken cancellation)
    {
        string plain = ThisBuild.OutputOf("Ccr.PlainSales", "Ccr.PlainSales.dll");
        using SalesProcess separately = separate.Start(plain, "separate");
        await WarmUpAsync(separate, separately);
        using SalesProcess inScope = scope.Start(plain, "scope");
        await WarmUpAsync(scope, inScope);
        using SalesProcess withCcr = own.Start(SalesDatabases.ReadmeProgram, $"{int.MaxValue}");
        await WarmUpAsync(own, withCcr);

        List<(double Scope, double Own, double Separate)> rounds = [];
        while (rounds.Count < s_rounds)
        {
            report.Progress($"db-readme: round {rounds.Count + 1} of {s_rounds}");
            rounds.Add((
                await TurnAsync(scope, inScope), await TurnAsync(own, withCcr), await TurnAsync(separate, separately)));
        }

        report.Add(FigureOf("Npgsql's scope", [.. rounds.Select(round => (round.Own, round.Scope))]));
        report.Add(FigureOf("two separate commits", [.. rounds.Select(round => (round.Own, round.Separate))]));

        async Task WarmUpAsync(SalesDatabases databases, SalesProcess program)
        {
            await Until.TrueAsync(async () => await TurnAsync(databases, program) > 0, "the first sale", 120_000);
            await RunForAsync(program, s_warmUpSeconds);
        }

        // Turns are short, because after a pause of five seconds Ccr would consider its log store down.
        async Task<double> TurnAsync(SalesDatabases databases, SalesProcess program)
        {
            long before = (await databases.ReadAsync()).Stock;
            TimeSpan time = await RunForAsync(program, seconds: 1);
            return ((await databases.ReadAsync()).Stock - before) / time.TotalSeconds;
        }

        async Task<TimeSpan> RunForAsync(SalesProcess program, int seconds)
        {
            await program.ResumeAsync();
            Stopwatch watch = Stopwatch.StartNew();
            await Task.Delay(TimeSpan.FromSeconds(seconds), cancellation);
            await program.PauseAsync();
            return watch.Elapsed;
        }
    }

    private static Figure FigureOf(string baseline, (double Own, double Baseline)[] pairs) => new(
        $"sales, against {baseline}", Math.Round(LoadResult.Middle(pairs.Select(pair => pair.Own))), "1/s",
        $"{baseline}: {LoadResult.Middle(pairs.Select(pair => pair.Baseline)):F0}",
        Math.Round(LoadResult.Middle(pairs.Select(pair => pair.Own / pair.Baseline)), 2), "sales in each turn",
        pairs.All(pair => pair.Own > 0));
}
