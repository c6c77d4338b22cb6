using Ccr.Resources.Xa;
using Npgsql;

namespace Ccr.Runtime.Tests;

/// <summary>Only an answer of the database shows that a transaction has not committed.</summary>
public sealed class MissingAnswerTests(Servers servers, ITestOutputHelper output) : HostingTest(servers, output)
{
    [Fact]
    public async Task An_abort_marker_that_was_not_stored_is_no_decision()
    {
        Db orders = await DatabaseAsync("orders");
        await using NpgsqlConnection connection = new($"{orders.Text};Pooling=false");
        await connection.OpenAsync();
        await ExecuteAsync(connection, DecisionTableSetup.Create(withSchema: true));
        await orders.AskAsync("""
            CREATE FUNCTION skip() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN RETURN NULL; END $$;
            CREATE TRIGGER skip BEFORE INSERT ON ccr.decisions FOR EACH ROW EXECUTE FUNCTION skip()
            """);

        await Assert.ThrowsAsync<InvalidOperationException>(
            () => DecisionTable.SettleAsync(connection, Guid.NewGuid()));
    }

    [Fact]
    public async Task A_read_only_branch_that_has_written_may_have_committed()
    {
        Db orders = await DatabaseAsync("orders");
        using CommitResponseCut gate = new(PostgreSql.Port);
        await using NpgsqlConnection connection = new($"{(orders with { Gate = gate }).Text};Pooling=false");
        await connection.OpenAsync();
        await PostgreSqlDialect.Instance.BeginAsync(connection, "", mode: BranchMode.ReadOnly);
        await ExecuteAsync(connection, "SET TRANSACTION READ WRITE; INSERT INTO t VALUES (1)");

        OnePhaseResult result =
            await PostgreSqlDialect.Instance.CommitOnePhaseAsync(connection, "", BranchMode.ReadOnly);

        Assert.Equal((true, OnePhaseOutcome.Unknown), (await orders.HasAsync(1), result.Outcome));
    }

    /// <summary>Passes all responses on that come before that of COMMIT.</summary>
    private sealed class CommitResponseCut(int port) : TcpProxy(port)
    {
        protected override async Task SendAsync(Connection connection, bool isRequest, Memory<byte> data)
        {
            int at = isRequest ? -1 : data.Span.IndexOf("COMMIT\0"u8);
            await base.SendAsync(connection, isRequest, at < 0 ? data : data[..at]);
            if (at >= 0)
            {
                throw new IOException("The connection is lost.");
            }
        }
    }
}
