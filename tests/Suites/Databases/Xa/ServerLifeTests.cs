using System.Data.Common;
using System.Globalization;
using Ccr.Client;
using Ccr.Databases.Testing;
using Ccr.Resources.Xa;
using Npgsql;

namespace Ccr.Xa.Tests;

/// <summary>
/// A lost answer to COMMIT is settled by the transaction's number, which means the same transaction only as long as the
/// same server lives.
/// </summary>
public sealed class ServerLifeTests
{
    private int _counter;

    [Fact]
    public async Task A_commit_that_a_copy_behind_the_same_address_has_not_heard_of_is_not_called_committed()
    {
        await using PostgreSqlCluster primary = await NewAsync(), copy = await NewAsync();
        await using Address address = new() { Target = primary };
        XaBranch branch = await BeginAsync(address);
        await using NpgsqlConnection gate = await GateAsync(primary);
        Task<AloneEnd> commit = branch.CommitAloneAsync(CancellationToken.None).AsTask();
        long number = await NumberAtWorkAsync(primary);
        await GiveAsync(copy, number);

        address.Target = copy;
        await primary.KillAsync();

        Assert.Null((await commit).Committed);
        Assert.Equal("0", await copy.ScalarAsync("SELECT count(*) FROM t"));
    }

    [Fact]
    public async Task A_commit_of_the_same_server_is_settled()
    {
        await using PostgreSqlCluster cluster = await NewAsync();
        await using Address address = new() { Target = cluster };
        XaBranch branch = await BeginAsync(address);
        await using NpgsqlConnection gate = await GateAsync(cluster);
        Task<AloneEnd> commit = branch.CommitAloneAsync(CancellationToken.None).AsTask();
        await NumberAtWorkAsync(cluster);
        await cluster.ExecuteAsync(
            "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE wait_event_type = 'Lock'");

        Assert.False((await commit).Committed);
        Assert.Equal("0", await cluster.ScalarAsync("SELECT count(*) FROM t"));
    }

    [Theory]
    [Trait("Category", "Integration")]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_session_that_was_ended_before_the_question_is_rolled_back_for_certain(bool isTcp)
    {
        await using PostgreSqlCluster cluster = await NewAsync();
        await using Address address = new() { Target = cluster, IsTcp = isTcp };
        foreach (bool prepares in new[] { false, true })
        {
            XaBranch branch = await BeginAsync(address);
            int backend = ((NpgsqlConnection)branch.Connection.Inner).ProcessID;
            await cluster.ExecuteAsync($"SELECT pg_terminate_backend({backend})");
            await Until.TrueAsync(async () => await cluster.ScalarAsync(
                $"SELECT count(*) FROM pg_stat_activity WHERE pid = {backend}") == "0", "the session is gone");
            if (prepares)
            {
                Assert.Equal(ApplicationVoteKind.Refused, (await branch.PrepareAsync(CancellationToken.None)).Kind);
            }
            else
            {
                AloneEnd end = await branch.CommitAloneAsync(CancellationToken.None);
                Assert.True(end.Committed == false, $"{end}");
            }
        }
    }

    [Fact]
    public async Task A_lost_COMMIT_without_a_number_may_have_sent_a_notification()
    {
        // What is committed waits for a standby that never comes.
        await using PostgreSqlCluster cluster =
            await PostgreSqlCluster.StartNewAsync("synchronous_standby_names=nobody");
        using Wire wire = new(cluster.SocketFolder, cluster.Port);
        await using NpgsqlConnection one = new(
            $"Host=127.0.0.1;Port={wire.Port};Username=ccr;Database=postgres;Pooling=false;SSL Mode=Disable");
        await one.OpenAsync();
        PostgreSqlDialect dialect = PostgreSqlDialect.Instance;
        await dialect.BeginAsync(one, "x");
        await one.RunAsync("NOTIFY orders; SELECT pg_logical_emit_message(false, 'a', 'b')"); // so that it waits
        long before = wire.AnswerOctets;
        Task<OnePhaseResult> commit = dialect.CommitOnePhaseAsync(one, "x");
        await Until.TrueAsync(
            async () => await cluster.ScalarAsync(
                "SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'SyncRep'") == "1", "COMMIT waits");
        await Until.TrueAsync(() => wire.AnswerOctets > before, "the question is answered");
        wire.Cut();
        OnePhaseResult result = await commit;
        Assert.Equal(0UL, result.Note.Xid);
        Assert.NotEqual(OnePhaseOutcome.RolledBack, result.Outcome);
    }

    [Theory]
    [Trait("Category", "Integration")]
    [InlineData("serializable")]
    [InlineData("repeatable read")]
    [InlineData("read committed")]
    public async Task A_branch_is_isolated_as_its_database_says(string level)
    {
        await using PostgreSqlCluster cluster =
            await PostgreSqlCluster.StartNewAsync($"default_transaction_isolation={level}");
        await cluster.ExecuteAsync("CREATE TABLE t (i int)");
        await using Address address = new() { Target = cluster };
        for (int i = 0; i < 2; i++)
        {
            XaBranch branch = await BeginAsync(address);
            await using DbCommand command = branch.Connection.CreateCommand();
            command.CommandText = "SHOW transaction_isolation";
            Assert.Equal(level, await command.ExecuteScalarAsync());
            Assert.True((await branch.CommitAloneAsync(CancellationToken.None)).Committed);
        }
    }

    /// <summary>A COMMIT of rows in t waits for whoever holds the gate.</summary>
    private static async Task<PostgreSqlCluster> NewAsync()
    {
        PostgreSqlCluster cluster = await PostgreSqlCluster.StartNewAsync();
        await cluster.ExecuteAsync("""
            CREATE TABLE t (i int);
            CREATE TABLE other (i int);
            CREATE FUNCTION wait() RETURNS trigger LANGUAGE plpgsql AS
                $$ BEGIN PERFORM pg_advisory_xact_lock(7); RETURN NULL; END $$;
            CREATE CONSTRAINT TRIGGER late AFTER INSERT ON t DEFERRABLE INITIALLY DEFERRED
                FOR EACH ROW EXECUTE FUNCTION wait();
            """);
        return cluster;
    }

    private static async Task<NpgsqlConnection> GateAsync(PostgreSqlCluster cluster)
    {
        NpgsqlConnection gate = new(cluster.ConnectionString(more: "Pooling=false"));
        await gate.OpenAsync();
        await gate.RunAsync("SELECT pg_advisory_lock(7)");
        return gate;
    }

    private async Task<XaBranch> BeginAsync(Address address)
    {
        XaDatabase orders = new("orders", address, PostgreSqlDialect.Instance);
        XaBranch branch = await XaBranch.BeginAsync(
            orders, Names.Next(ref _counter), XaOpenOptions.Default, CancellationToken.None);
        await branch.Connection.RunAsync("INSERT INTO t VALUES (1)");
        return branch;
    }

    private static async Task<long> NumberAtWorkAsync(PostgreSqlCluster cluster)
    {
        string number = "";
        await Until.TrueAsync(
            async () => (number = await cluster.ScalarAsync(
                "SELECT min(backend_xid::text) FROM pg_stat_activity WHERE wait_event_type = 'Lock'")) != "",
            "COMMIT waits");
        return long.Parse(number, CultureInfo.InvariantCulture);
    }

    /// <summary>Somebody else commits under the number.</summary>
    private static async Task GiveAsync(PostgreSqlCluster cluster, long number)
    {
        string last = "0";
        while (long.Parse(last, CultureInfo.InvariantCulture) < number)
        {
            last = await cluster.ScalarAsync("INSERT INTO other VALUES (1) RETURNING pg_current_xact_id()::text");
        }

        Assert.Equal("committed", await cluster.ScalarAsync($"SELECT pg_xact_status('{number}'::xid8)"));
    }

    /// <summary>An address behind which the server changes.</summary>
    private sealed class Address : DbDataSource
    {
        public required PostgreSqlCluster Target { get; set; }

        public bool IsTcp { get; init; }

        public override string ConnectionString => IsTcp
            ? Target.TcpConnectionString(more: "Enlist=false;Pooling=false")
            : Target.ConnectionString(more: "Enlist=false;Pooling=false");

        protected override DbConnection CreateDbConnection() => new NpgsqlConnection(ConnectionString);
    }
}
