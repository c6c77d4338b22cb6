using Ccr.Resources.Xa;
using Npgsql;

namespace Ccr.Runtime.Tests.Standbys;

/// <summary>When the positions of PostgreSQL's standbys need a full reading (ADR 0046).</summary>
[Trait("Category", "Long")]
public sealed class SmallQueryTests(Servers servers, ITestOutputHelper output) : StandbyTest(servers, output)
{
    [Theory]
    [InlineData("ccr")]
    [InlineData("shop")]
    public async Task One_small_query_reads_the_positions_while_nothing_else_changes(string role)
    {
        Db stock = await DatabaseAsync("stock", cluster: Primary);
        await stock.AskAsync("CREATE ROLE shop LOGIN");
        await FollowAsync(slot: "reports");
        await using NpgsqlConnection connection = new((stock with { User = role }).Text);
        await connection.OpenAsync();
        FakeTimeProvider time = new();
        PostgreSqlPositions positions = new(time);
        StandbyReading last = null!;
        Assert.Equal(["full"], await ReadAsync());

        Link.BlocksResponses = true;
        await stock.AskAsync("INSERT INTO t VALUES (1)");
        Assert.Equal(["small"], await ReadAsync());
        long written = last.Flushed;
        Assert.InRange(Assert.Single(last.Receivers).Position, 1, written - 1);

        Link.Heal();
        await Until.TrueAsync(
            async () =>
            {
                Assert.Equal(["small"], await ReadAsync());
                return last.Receivers[0].Position >= written;
            },
            "the standby has the row", 60_000);
        Assert.Equal(("replica", "reports"), (last.Receivers[0].Name, last.Receivers[0].Slot));

        time.Advance(TimeSpan.FromMilliseconds(PostgreSqlPositions.FullReadingMs));
        Assert.Equal(["full"], await ReadAsync());

        await Primary.ExecuteAsync("ALTER SYSTEM SET synchronous_standby_names = '*'");
        await Primary.ExecuteAsync("SELECT pg_reload_conf()");
        await Until.TrueAsync(async () => await ReadAsync() is ["small", "full"], "the new role is seen", 60_000);
        Assert.Equal(ReceiverKind.Synchronous, last.Receivers[0].Kind);

        Link.Shut();
        await Until.TrueAsync(
            async () => await ReadAsync() is [.., "full"] && last.Receivers is [{ Kind: ReceiverKind.Missing }],
            "the standby is missed", 60_000);
        Assert.Equal(["full"], await ReadAsync());

        async Task<List<string>> ReadAsync()
        {
            List<string> sent = [];
            StandbyQuery query = new(() => connection, text =>
            {
                sent.Add(text.Contains(PostgreSqlPositions.ReadingQuery, StringComparison.Ordinal) ? "full" : "small");
                return StandbyQuery.On(connection, default).RowsAsync(text);
            });
            last = await positions.ReadAsync(query, pauseMs: 0, hasPositions: true, _ => false);
            return sent;
        }
    }
}
