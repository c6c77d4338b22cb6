using System.Diagnostics;
using Ccr.Bench.Replicas;
using Ccr.Databases.Testing;

namespace Ccr.Bench.Db;

/// <summary>Ways to write one transaction take turns. Each has a process of its own, with default settings.</summary>
internal sealed class CommitBenchmark(string name, string summary, params CommitBenchmark.Ratio[] ratios) : IBenchmark
{
    private const string Released = "released-", Tuned = "tuned-";

    /// <summary>What a tuned way adds to its connection strings.</summary>
    private const string Tuning = "Max Auto Prepare=20;Auto Prepare Min Usages=2;No Reset On Close=true";

    /// <summary>The JIT compilers of a way have settled when they work for less than this share of a round.</summary>
    private const double SettledJitShare = 0.02;

    private const int WarmRoundSeconds = 5, WarmRoundsMax = 40;

    private static readonly int[] s_clients = [1, 8, 64];

    public static CommitBenchmark TwoDatabases => new(
        "db-commit", "RunAsync and a scope over two databases, against the protocol by hand and plain Npgsql",
        new("ccr-run", "protocol", 0.92) { HasDetails = true, Row = "Two databases, against the protocol by hand" },
        new("ccr-run", "scope", 1.1) { Row = "Two databases, against plain Npgsql's scope" },
        new("ccr-scope", "scope", 1.0) { Row = "Two databases in a scope, against plain Npgsql's scope" },
        new($"{Tuned}ccr-run", $"{Tuned}scope") { Row = "Two tuned databases, against plain Npgsql's scope" },
        new($"{Tuned}ccr-run", $"{Tuned}blocking-scope")
        {
            Row = "Two tuned databases, against that scope with synchronous calls",
        },
        new("ccr-run", "separate") { Row = "Two databases, against separate commits" });

    public static CommitBenchmark OneDatabase => new(
        "db-one", "RunAsync over one database, against plain Npgsql",
        new Ratio("ccr-one", "one", 0.9) { Row = "One database, against plain Npgsql" });

    public static CommitBenchmark Assisted => new(
        "db-assisted", "A scope over two databases in assisted mode, against plain Npgsql",
        new Ratio("ccr-assisted", "scope") { Row = "Two databases in assisted mode, against plain Npgsql's scope" });

    public static CommitBenchmark Service => new(
        "db-service", "RunAsync with a call to a service, against commits by hand and the last release",
        new("ccr-call", "hand-call", 0.6, 0.72, 0.75) { Row = "A call to a service, against the same records by hand" },
        new("ccr-call", $"{Released}call", 1.0),
        new("ccr-call", "call") { Row = "A call to a service, against separate commits" })
    {
        Counted = [("ccr-call", 45_000), ("hand-call", null)],
    };

    public static CommitBenchmark LastRelease => new(
        "db-release", "RunAsync over two databases, against the last release",
        new Ratio("ccr-run", $"{Released}run", 1.0));

    public string Name => name;

    public string Group => "db";

    public string Summary => summary;

    /// <summary>The ways whose work is counted, each with the most bytes that are good with 64 clients.</summary>
    private (string Way, int? BytesMax)[] Counted { get; init; } = [];

    public async Task RunAsync(IReport report, CancellationToken cancellation)
    {
        await using ReplicaServers servers = await ReplicaServers.StartAsync();
        await servers.All[0].ExecuteAsync("CREATE TABLE decided (id uuid PRIMARY KEY)", DbAddresses.Names[0]);
        Dictionary<string, CommitWay> ways = [];
        try
        {
            foreach (string way in ratios.SelectMany(one => (string[])[one.Way, one.Baseline]).Distinct())
            {
                report.Progress($"{Name}: starting {way}");
                ways[way] = await StartAsync(way, servers);
            }

            report.Progress($"{Name}: warming up");
            report.Add(await WarmUpAsync([.. ways.Values], cancellation));
            foreach (int clients in s_clients)
            {
                report.Progress($"{Name}: {DbFigures.Clients(clients)}");
                List<Dictionary<string, CommitTurn>> rounds = await RoundsAsync(ways, clients, cancellation);
                ratios.SelectMany(ratio => ratio.FiguresOf(rounds, clients)).ToList().ForEach(report.Add);
                foreach ((string way, int? bytesMax) in Counted)
                {
                    CommitCounts.FiguresOf(
                        $"{way}, {DbFigures.Clients(clients)}", [.. rounds.Select(round => round[way])],
                        await CommitCounts.StatementsAsync(servers, ways[way], clients),
                        clients == s_clients[^1] ? bytesMax : null).ToList().ForEach(report.Add);
                }
            }
        }
        finally
        {
            await Task.WhenAll(ways.Values.Select(way => way.DisposeAsync().AsTask()));
        }
    }

    /// <summary>Runs all ways at once, each until its JIT compilers have settled. The figure is that time.</summary>
    internal static async Task<Figure> WarmUpAsync(CommitWay[] ways, CancellationToken cancellation)
    {
        long start = Stopwatch.GetTimestamp();
        for (int left = ReplicaServers.IsQuick ? 1 : WarmRoundsMax; left > 0 && ways.Length > 0; left--)
        {
            cancellation.ThrowIfCancellationRequested();
            CommitTurn[] turns = await Task.WhenAll(
                ways.Select(way => way.TurnAsync(clients: 2, ReplicaServers.IsQuick ? 1 : WarmRoundSeconds)));
            ways = [.. ways.Where((_, at) => turns[at].JitSeconds > SettledJitShare * turns[at].Seconds)];
        }

        return new Figure(
            ways.Length == 0 ? "warm-up, until the JIT compiler has settled" : "warm-up, ended before the JIT settled",
            Math.Round(Stopwatch.GetElapsedTime(start).TotalSeconds), "s", null, null, null, true);
    }

    internal static async Task<CommitWay> StartAsync(string way, ReplicaServers servers)
    {
        string more = way.StartsWith(Tuned, StringComparison.Ordinal) ? Tuning : "";
        return await CommitWay.StartAsync(
            way.Replace(Released, "ccr-", StringComparison.Ordinal).Replace(Tuned, "", StringComparison.Ordinal),
            servers.All[0].TcpConnectionString(DbAddresses.Names[0], more),
            servers.All[1].TcpConnectionString(DbAddresses.Names[1], more),
            way.StartsWith(Released, StringComparison.Ordinal)
                ? [await ReleaseBuild.OfAsync(ReleaseBuild.Last, "tests/Programs/CommitWays", "Ccr.CommitWays.dll")]
                : null);
    }

    /// <summary>The first round only opens the connections. Every second one has the ways in reverse order.</summary>
    private static async Task<List<Dictionary<string, CommitTurn>>> RoundsAsync(
        Dictionary<string, CommitWay> ways, int clients, CancellationToken cancellation)
    {
        List<Dictionary<string, CommitTurn>> rounds = [];
        while (rounds.Count <= (ReplicaServers.IsQuick ? 1 : OtherBuild.IsShort ? 7 : 15))
        {
            cancellation.ThrowIfCancellationRequested();
            rounds.Add([]);
            foreach ((string name, CommitWay way) in rounds.Count % 2 == 0 ? ways : ways.Reverse())
            {
                rounds[^1][name] = await way.TurnAsync(clients, clients > 8 ? 1 : 0.5);
            }
        }

        return rounds[1..];
    }

    /// <summary>The throughput of a way against that of a baseline.</summary>
    /// <param name="Way">What is measured.</param>
    /// <param name="Baseline">What it is compared with.</param>
    /// <param name="Targets">The lowest good values: none, one for all, or one for each number of clients.</param>
    internal sealed record Ratio(string Way, string Baseline, params double[] Targets)
    {
        private const double BytesTarget = 2, P99Target = 1.2;

        /// <summary>The bytes and the 99th percentile are compared too.</summary>
        public bool HasDetails { get; init; }

        /// <summary>The label of its row in docs/reference/performance.md, if it has one.</summary>
        public string? Row { get; init; }

        public IEnumerable<Figure> FiguresOf(List<Dictionary<string, CommitTurn>> rounds, int clients)
        {
            PairedFigure rate = Paired("", "a second", turn => turn.Count / turn.Seconds);
            Figure throughput = Targets switch
            {
                [] => rate.WithoutTarget(),
                [var target] => rate.AtLeast(target),
                _ => rate.AtLeast(Targets[Array.IndexOf(s_clients, clients)]),
            };
            yield return throughput.RatioInRow(Row);
            if (HasDetails)
            {
                yield return Paired(", allocated", "bytes", turn => turn.Bytes / turn.Count).AtMost(BytesTarget)
                    .RatioInRow("Allocated bytes, against the protocol by hand");
                yield return Paired(", 99th percentile", "µs", turn => turn.P99Seconds * 1e6).AtMost(P99Target)
                    .RatioInRow("99th percentile of latency, against the protocol by hand");
            }

            PairedFigure Paired(string what, string unit, Func<CommitTurn, double> value)
            {
                PairedFigure figure = new($"{Way}, {DbFigures.Clients(clients)}{what}", unit, Baseline);
                rounds.ForEach(round => figure.Add(value(round[Way]), value(round[Baseline])));
                return figure;
            }
        }
    }
}
