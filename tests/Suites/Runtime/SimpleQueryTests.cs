using System.Data.Common;
using Ccr.Resources.Xa;
using Npgsql;

namespace Ccr.Runtime.Tests;

/// <summary>A commit gives the same results as simple queries and, inside a trace, as commands of ADO.NET.</summary>
public sealed class SimpleQueryTests(Servers servers, ITestOutputHelper output) : HostingTest(servers, output)
{
    private static readonly PostgreSqlDialect Dialect = PostgreSqlDialect.Instance;

    [Fact]
    public async Task A_trace_shows_the_statements_of_a_commit()
    {
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock");
        await using CcrRuntime ccr = await StartAsync([orders, stock]);
        await WarmUpAsync(ccr, orders, stock);
        using NpgsqlTrace trace = new();

        Assert.Equal("database", await WriteAsync(ccr, 1, orders, stock));

        await AssertEndedAsync(1, isThere: true, orders, stock);
        Assert.All(
            ["PREPARE TRANSACTION", "INTO ccr.decisions", "COMMIT PREPARED"],
            text => Assert.Contains(trace.Spans, span => span.Contains(text, StringComparison.Ordinal)));
    }

    [Fact]
    public async Task Logged_commands_stay_commands()
    {
        Db orders = await DatabaseAsync("orders");
        await using NpgsqlDataSource source = new NpgsqlDataSourceBuilder(orders.Text).UseLoggerFactory(Seen).Build();
        await using NpgsqlConnection connection = await source.OpenConnectionAsync();

        Assert.Null(NpgsqlSession.Of(connection));
    }

    [Theory]
    [InlineData(false, "")]
    [InlineData(false, "SET DateStyle = 'German'; SET TimeZone = 'Asia/Kathmandu'; SET bytea_output = 'escape'")]
    [InlineData(true, "")]
    public async Task Each_prepare_reports_the_start_of_the_server(bool isTraced, string settings)
    {
        await using NpgsqlConnection connection = await OpenAsync($"{settings}; SELECT 1");
        long started = await Dialect.StartedAsync(connection, default);
        using NpgsqlTrace? trace = isTraced ? new() : null;

        foreach (string branch in (string[])["first", "second", "it's", "größer"])
        {
            await ExecuteAsync(connection, "BEGIN; INSERT INTO t VALUES (1)");
            PrepareResult result = await Dialect.PrepareAsync(connection, branch);

            Assert.Equal((BranchVote.Ready, started), (result.Vote, result.Life));
            Assert.Equal(EndResult.Done, await Dialect.CommitPreparedAsync(connection, branch));
            Assert.Equal(TransactionFate.Committed, await Dialect.SettleAsync(connection, result.Note.Xid));
        }
    }

    [Theory]
    [InlineData(false, "COMMIT")]
    [InlineData(false, "SELECT 1 / 0")]
    [InlineData(true, "COMMIT")]
    [InlineData(true, "SELECT 1 / 0")]
    public async Task A_transaction_that_has_ended_or_failed_is_not_prepared(bool isTraced, string statement)
    {
        await using NpgsqlConnection connection = await OpenAsync("BEGIN; INSERT INTO t VALUES (1)");
        await Record.ExceptionAsync(() => ExecuteAsync(connection, statement));
        using NpgsqlTrace? trace = isTraced ? new() : null;

        Assert.Equal(BranchVote.Refused, (await Dialect.PrepareAsync(connection, "refused")).Vote);
    }

    [Fact]
    public async Task Both_responses_are_read_after_an_error_in_the_first()
    {
        await using NpgsqlConnection connection = await OpenAsync("BEGIN; INSERT INTO t VALUES (1)");
        await Assert.ThrowsAsync<PostgresException>(() => ExecuteAsync(connection, "SELECT 1 / 0"));

        OnePhaseResult result = await Dialect.CommitOnePhaseAsync(connection, "");

        Assert.Equal(OnePhaseOutcome.RolledBack, result.Outcome);
        Assert.Equal("25P02", (result.Exception as DbException)?.SqlState);
        await using NpgsqlCommand count = new("SELECT count(*) FROM t", connection);
        Assert.Equal(0L, await count.ExecuteScalarAsync());
    }

    [Fact]
    public async Task Notices_and_large_rows_do_not_disturb_the_response()
    {
        await using NpgsqlConnection connection = await OpenAsync("SELECT 1");
        NpgsqlSession session = NpgsqlSession.Of(connection)!;
        CommitStatement[] queries =
        [
            "DO $$ BEGIN RAISE WARNING 'x'; END $$; SELECT repeat('a', 100000)", null,
            new("SET application_name = 'b'; SELECT NULL, ", "c"),
        ];

        await session.SendAsync(connection, queries, oneByOne: true, default, CancellationToken.None);

        Assert.Equal([new string('a', 100_000), null, "c"], session.Values);
    }

    private async Task<NpgsqlConnection> OpenAsync(string statements)
    {
        NpgsqlConnection connection = new($"{(await DatabaseAsync("orders")).Text};Pooling=false");
        await connection.OpenAsync();
        await ExecuteAsync(connection, statements);
        return connection;
    }
}
