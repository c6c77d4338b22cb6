using System.Buffers.Binary;
using System.Collections.Concurrent;
using System.Text;

namespace Ccr.Runtime.Tests;

/// <summary>Bounds what a transaction allocates and sends. No time is measured.</summary>
[Trait("Category", "Integration")]
[Trait("Servers", "MariaDB")] // The counts are those of the distribution's servers.
public sealed class CommitCostTests(Servers servers, ITestOutputHelper output) : HostingTest(servers, output)
{
    private const int Count = 20;

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public Task A_transaction_over_databases_stays_within_its_costs(bool isMariaDb) => CheckAsync(
        isMariaDb,
        isMariaDb
            ? [new("ccr-run", 52_000, 9, 18), new("ccr-scope", 52_000, 9, 20), new("ccr-one", 25_000, 4, 7)]
            : [new("ccr-run", 20_500, 5, 14), new("ccr-scope", 20_000, 5, 14), new("ccr-one", 11_000, 2, 5)]);

    [Fact]
    public Task A_call_to_a_service_stays_within_its_costs() =>
        CheckAsync(isMariaDb: false, new Cost("ccr-call", 102_000, 5, 14));

    private async Task CheckAsync(bool isMariaDb, params Cost[] limits)
    {
        Db[] databases = [await DatabaseAsync("orders", isMariaDb), await DatabaseAsync("stock", isMariaDb)];
        await Task.WhenAll(databases.Select(one => one.AskAsync(
            "CREATE TABLE account (id int PRIMARY KEY, v int); INSERT INTO account VALUES "
            + string.Join(", ", Enumerable.Range(0, Count).Select(id => $"({id}, 0)")))));
        using Counter counter = new(databases[0].Gate.Port, isMariaDb);
        using Counter other = new(databases[1].Gate.Port, isMariaDb);
        await using CommitWay program = await CommitWay.StartAsync(
            limits[0].Way, (databases[0] with { Gate = counter }).Text, (databases[1] with { Gate = other }).Text,
            isMariaDb: isMariaDb);
        List<Cost> costs = [];
        foreach (Cost limit in limits)
        {
            // The first turn sets things up. Work in the background can only add to a later one.
            await program.TurnAsync(clients: 1, seconds: 0, Count, limit.Way);
            _ = (counter.Take(), other.Take());
            List<Cost> turns = [];
            while (turns.Count < 6)
            {
                CommitTurn turn = await program.TurnAsync(clients: 1, seconds: 0, Count, limit.Way);
                (int Trips, int Statements)[] sent = [counter.Take(), other.Take()];
                turns.Add(new(
                    limit.Way, (int)turn.Bytes / Count, PerTransaction(sent.Sum(one => one.Trips)),
                    PerTransaction(sent.Sum(one => one.Statements))));
            }

            costs.Add(new(
                limit.Way, turns.Min(one => one.Bytes), turns.Min(one => one.RoundTrips),
                turns.Min(one => one.Statements)));
        }

        Assert.Equal(
            limits, costs.Zip(limits, (cost, limit) => cost with { Bytes = Math.Max(cost.Bytes, limit.Bytes) }));
    }

    /// <summary>Rounds to the nearest, because the first statements of a new connection are not counted.</summary>
    private static int PerTransaction(int total) => (total + (Count / 2)) / Count;

    /// <summary>
    /// For one transaction, with the application's statements and the pool's reset. Code that is not optimized yet
    /// allocates more than it does in a benchmark.
    /// </summary>
    private sealed record Cost(string Way, int Bytes, int RoundTrips, int Statements);

    /// <summary>Counts on the connections that have had the application's statement.</summary>
    private sealed class Counter(int port, bool isMariaDb) : TcpProxy(port)
    {
        private readonly ConcurrentDictionary<Connection, bool> _working = [];
        private int _trips, _statements;

        public (int, int) Take() => (Interlocked.Exchange(ref _trips, 0), Interlocked.Exchange(ref _statements, 0));

        protected override Task SendAsync(Connection connection, bool isRequest, Memory<byte> data)
        {
            string text = isRequest ? Encoding.Latin1.GetString(data.Span) : "";
            _ = text.Contains("UPDATE account", StringComparison.Ordinal) && _working.TryAdd(connection, true);
            if (isRequest && _working.ContainsKey(connection))
            {
                Interlocked.Increment(ref _trips);
                Interlocked.Add(ref _statements, isMariaDb ? text[4..].Split(';').Length : StatementsIn(data.Span));
            }

            return base.SendAsync(connection, isRequest, data);
        }

        /// <summary>PostgreSQL's message Execute has one statement, and Query may have several.</summary>
        private static int StatementsIn(ReadOnlySpan<byte> messages)
        {
            if (messages.IsEmpty)
            {
                return 0;
            }

            int end = 1 + BinaryPrimitives.ReadInt32BigEndian(messages[1..]);
            return StatementsIn(messages[end..]) + (char)messages[0] switch
            {
                'Q' => 1 + messages[5..end].Count((byte)';'),
                'E' => 1,
                _ => 0,
            };
        }
    }
}
