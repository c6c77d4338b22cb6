using Ccr.Bench.Replicas;
using Ccr.Databases.Testing;

namespace Ccr.Bench.Db;

/// <summary>
/// Each client updates a row of its own, and calls a service that updates one row for all. With "locked", the handler
/// first takes an advisory lock. A turn lasts until its last transaction has ended.
/// </summary>
internal sealed class HotCallBenchmark : IBenchmark
{
    private const int Clients = 300, TurnSeconds = 4;

    private static readonly CommitBenchmark.Ratio[] s_ratios =
    [
        new("ccr-call locked", "released-call hot", 1.7),
        new("ccr-call locked", "ccr-call hot") { Row = "Throughput with an advisory lock, against none" },
        new("ccr-call locked", "hand-call locked") { Row = "The same, against the records by hand with that lock" },
        new("ccr-call hot", "hand-call hot"),
    ];

    public string Name => "db-hot-row";

    public string Group => "db";

    public string Summary => "300 clients call a service that updates one row, with and without an advisory lock";

    public async Task RunAsync(IReport report, CancellationToken cancellation)
    {
        await using ReplicaServers servers = await ReplicaServers.StartAsync();
        await servers.All[0].ExecuteAsync(
            $"INSERT INTO account SELECT i, 0 FROM generate_series(0, {Clients * DbLoad.RowsOfAClient}) i "
            + "ON CONFLICT DO NOTHING; ANALYZE account",
            DbAddresses.Names[0]);
        string[] turns = [.. s_ratios.SelectMany(one => (string[])[one.Way, one.Baseline]).Distinct()];
        Dictionary<string, CommitWay> ways = [];
        try
        {
            foreach (string way in turns.Select(turn => turn.Split(' ')[0]).Distinct())
            {
                report.Progress($"{Name}: starting {way}");
                ways[way] = await CommitBenchmark.StartAsync(way, servers);
            }

            report.Progress($"{Name}: warming up");
            report.Add(await CommitBenchmark.WarmUpAsync([.. ways.Values], cancellation));
            foreach (CommitWay way in ways.Values)
            {
                await way.TurnAsync(Clients, seconds: 0, count: 1, "hot"); // opens the connections
            }

            report.Progress($"{Name}: {DbFigures.Clients(Clients)}");
            List<Dictionary<string, CommitTurn>> rounds = [];
            while (rounds.Count < (ReplicaServers.IsQuick ? 1 : OtherBuild.IsShort ? 3 : 9))
            {
                rounds.Add([]);
                foreach (string turn in rounds.Count % 2 == 0 ? turns : turns.Reverse())
                {
                    cancellation.ThrowIfCancellationRequested();
                    string[] words = turn.Split(' ');
                    rounds[^1][turn] = await ways[words[0]].TurnAsync(Clients, TurnSeconds, way: words[1]);
                }
            }

            s_ratios.SelectMany(ratio => ratio.FiguresOf(rounds, Clients)).ToList().ForEach(report.Add);
        }
        finally
        {
            await Task.WhenAll(ways.Values.Select(way => way.DisposeAsync().AsTask()));
        }
    }
}
