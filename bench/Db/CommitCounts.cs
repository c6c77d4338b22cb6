using System.Text.RegularExpressions;
using Ccr.Bench.Replicas;
using Ccr.Databases.Testing;

namespace Ccr.Bench.Db;

/// <summary>What one transaction of a way costs in all its processes. Counts are steadier than times.</summary>
internal static partial class CommitCounts
{
    /// <summary>The figures of the timed turns, and the SQL statements of one more turn.</summary>
    /// <param name="name">The way and its clients.</param>
    /// <param name="turns">The timed turns.</param>
    /// <param name="statements">From <see cref="StatementsAsync"/>.</param>
    /// <param name="bytesMax">The target for the allocated bytes, if there is one.</param>
    public static IEnumerable<Figure> FiguresOf(string name, CommitTurn[] turns, double statements, int? bytesMax)
    {
        double bytes = Math.Round(Each(turn => turn.Bytes));
        yield return new Figure(
            $"{name}, allocated", bytes, "bytes", null, null,
            bytesMax is { } max ? $"{DbFigures.Text(max)} or less" : null, bytesMax is null || bytes <= bytesMax);
        yield return Plain("thread pool", Each(turn => turn.WorkItems), "work items");
        yield return Plain("between the managers", Each(turn => turn.Messages), "messages");
        yield return Plain("SQL", statements, "statements");

        double Each(Func<CommitTurn, double> count) => turns.Sum(count) / turns.Sum(turn => turn.Count);

        Figure Plain(string what, double value, string unit) =>
            new($"{name}, {what}", Math.Round(value, 1), unit, null, null, null, true);
    }

    /// <summary>Takes a turn of its own, because the servers are slower while they log every statement.</summary>
    public static async Task<double> StatementsAsync(ReplicaServers servers, CommitWay way, int clients)
    {
        await LogAsync(servers, "all");
        long before = Statements();
        CommitTurn turn = await way.TurnAsync(clients, seconds: 0.5);
        long sent = Statements() - before;
        await LogAsync(servers, "none");
        return sent / turn.Count;

        long Statements() => servers.All
            .SelectMany(server => Entries().Matches(File.ReadAllText(server.LogFile)))
            .Sum(entry => entry.Groups["text"].Value.Split(';').Count(one => !string.IsNullOrWhiteSpace(one)));
    }

    private static async Task LogAsync(ReplicaServers servers, string level)
    {
        foreach (PostgreSqlCluster server in servers.All)
        {
            await server.ExecuteAsync($"ALTER SYSTEM SET log_statement = '{level}'");
            await server.ExecuteAsync("SELECT pg_reload_conf()");
        }
    }

    /// <summary>A simple query may have several statements. Further lines of an entry begin with a tab.</summary>
    [GeneratedRegex(@"LOG:  (?:statement|execute [^:]*): (?<text>.*(?:\n\t.*)*)", RegexOptions.None, 10_000)]
    private static partial Regex Entries();
}
