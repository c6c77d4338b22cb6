using System.Diagnostics;
using Ccr.Bench.Db;
using Ccr.Bench.Replicas;
using static Ccr.Bench.Languages.LanguagePrograms;

namespace Ccr.Bench.Languages;

/// <summary>Node.js and Python with sidecars take turns with Ccr in .NET, and with separate commits.</summary>
internal sealed class LanguagesBenchmark : IBenchmark
{
    private const double TargetOfOne = 0.7, TargetOfMany = 0.75;

    /// <summary>The JIT compilers have settled when they work for less than this share of a round.</summary>
    private const double SettledJitShare = 0.02;

    private const double WarmRoundSeconds = 3;

    private static readonly string[] s_kinds = ["sidecar", "dotnet", "separate"];

    /// <summary>The two transactions, each with the programs that take part with a sidecar and in .NET.</summary>
    private static readonly (string Work, string[] Sidecar, string[] DotNet)[] s_works =
    [
        ("databases", [Node, ShopSidecar], [Node, DotNetShop]),
        ("service", [Node, ShopSidecar, DepotSidecar, Python], [Node, DotNetShop, DotNetDepot]),
    ];

    public string Name => "languages";

    public string Group => Name;

    public string Summary => "Node.js and Python with sidecars, against Ccr in .NET and separate commits";

    public async Task RunAsync(IReport report, CancellationToken cancellation)
    {
        await using ReplicaServers servers = await ReplicaServers.StartAsync();
        await using LanguagePrograms programs = new();
        await programs.StartAsync(servers);
        report.Progress($"{Name}: warming up");
        report.Add(await WarmUpAsync(programs, cancellation));
        foreach ((string work, string[] sidecar, string[] dotNet) in s_works)
        {
            string row = work == "service" ? "A database and a Python service" : "Two databases";
            foreach (int clients in (int[])[1, 16])
            {
                string name = $"{work}, {DbFigures.Clients(clients)}";
                report.Progress($"{Name}: {name}");
                List<Dictionary<string, LanguageTurn>> rounds =
                    await RoundsAsync(programs, work, clients, cancellation);
                report.Add(Paired(name, rounds, "dotnet").AtLeast(clients == 1 ? TargetOfOne : TargetOfMany)
                    .RatioInRow($"{row}, against Ccr in .NET"));
                report.Add(Paired(name, rounds, "separate").WithoutTarget()
                    .RatioInRow($"{row}, against separate commits"));
                sidecar.Select(one => CpuTime(name, rounds, "sidecar", one))
                    .Concat(dotNet.Select(one => CpuTime(name, rounds, "dotnet", one))).ToList().ForEach(report.Add);
            }
        }

        foreach (string sidecar in (string[])[ShopSidecar, DepotSidecar])
        {
            double megabytes = Math.Round(programs.PeakBytesOf(sidecar) / 1e6);
            report.Add(new Figure(
                $"peak resident memory of {sidecar}", megabytes, "MB", null, null, null, true)
                .ValueInRow($"Peak memory of {sidecar}"));
        }
    }

    /// <summary>Runs the ways with Ccr until the JIT compilers have settled. The figure is that time.</summary>
    private static async Task<Figure> WarmUpAsync(LanguagePrograms programs, CancellationToken cancellation)
    {
        const string Ways = "sidecar-databases,sidecar-service,dotnet-databases,dotnet-service";
        JitWatch jit = new(programs[ShopSidecar], programs[DepotSidecar], programs[DotNetShop], programs[DotNetDepot]);
        long start = Stopwatch.GetTimestamp();
        bool isSettled = false;
        for (int left = ReplicaServers.IsQuick ? 1 : OtherBuild.IsShort ? 40 : 100; left > 0 && !isSettled; left--)
        {
            cancellation.ThrowIfCancellationRequested();
            await programs.TurnAsync(Ways, clients: 8, WarmRoundSeconds);
            isSettled = jit.TakeSeconds() < SettledJitShare * WarmRoundSeconds;
        }

        return new Figure(
            isSettled ? "warm-up, until the JIT compiler has settled" : "warm-up, ended before the JIT settled",
            Math.Round(Stopwatch.GetElapsedTime(start).TotalSeconds), "s", null, null, null, true);
    }

    /// <summary>The first round only opens the connections. Every second one has the ways in reverse order.</summary>
    private static async Task<List<Dictionary<string, LanguageTurn>>> RoundsAsync(
        LanguagePrograms programs, string work, int clients, CancellationToken cancellation)
    {
        List<Dictionary<string, LanguageTurn>> rounds = [];
        while (rounds.Count <= (ReplicaServers.IsQuick ? 1 : OtherBuild.IsShort ? 7 : 15))
        {
            cancellation.ThrowIfCancellationRequested();
            rounds.Add([]);
            foreach (string kind in rounds.Count % 2 == 0 ? s_kinds : s_kinds.Reverse())
            {
                rounds[^1][kind] = await programs.TurnAsync($"{kind}-{work}", clients, clients > 1 ? 1 : 0.5);
            }
        }

        return rounds[1..];
    }

    private static PairedFigure Paired(string name, List<Dictionary<string, LanguageTurn>> rounds, string baseline)
    {
        PairedFigure figure = new(name, "a second", baseline);
        rounds.ForEach(round => figure.Add(round["sidecar"].PerSecond, round[baseline].PerSecond));
        return figure;
    }

    private static Figure CpuTime(
        string name, List<Dictionary<string, LanguageTurn>> rounds, string kind, string program) => new(
        $"{name}, {kind}: CPU time of {program}",
        Math.Round(rounds.Average(round => round[kind].CpuMs[program]), 2), "ms", null, null, null, true);
}
