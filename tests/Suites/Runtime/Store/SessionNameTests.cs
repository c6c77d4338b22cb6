using System.Data.Common;
using System.Transactions;
using Microsoft.Extensions.Hosting;

namespace Ccr.Runtime.Tests;

/// <summary>A session's name is the program's own, and a replica still finds the sessions of another.</summary>
[Trait("Category", "Integration")]
public sealed class SessionNameTests(Servers servers, ITestOutputHelper output) : ReplicaTest(servers, output)
{
    private const string Named = "Application Name=till-7";

    private readonly PostgreSqlCluster _cluster = servers.PostgreSql;

    [Theory]
    [InlineData(Named, "^till-7$")]
    [InlineData("Options=-c application_name=till-7", "^till-7$")]
    [InlineData("Timeout=15", "^ccr [0-9a-f]{16}$")]
    public async Task Only_a_session_without_a_name_gets_the_tag_as_its_name(string setting, string expected)
    {
        Db orders = await DatabaseAsync("orders");
        CcrRuntime ccr = CcrOf(await StartReplicaAsync(SettingsOf(With(orders, setting))));

        using TransactionScope scope = new(TransactionScopeAsyncFlowOption.Enabled);

        Assert.Matches(expected, await ScalarAsync(await ccr.OpenAsync("orders"), "SHOW application_name"));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_tag_does_not_fix_the_snapshot_before_the_first_query(bool isPooled)
    {
        Db orders = await DatabaseAsync("orders");
        await using PgBouncer? pooler = isPooled ? await PgBouncer.StartAsync(_cluster, sessions: 4) : null;
        IHost host = await StartReplicaAsync(NamedSettings(orders, pooler));
        using (TransactionScope scope = new(TransactionScopeAsyncFlowOption.Enabled))
        {
            DbConnection connection = await CcrOf(host).OpenAsync("orders");
            await ExecuteAsync(connection, "SET TRANSACTION ISOLATION LEVEL REPEATABLE READ");
            await ExecuteAsync(connection, "LOCK TABLE t IN ACCESS SHARE MODE");
            using (new TransactionScope(TransactionScopeOption.Suppress, TransactionScopeAsyncFlowOption.Enabled))
            {
                await orders.AskAsync("INSERT INTO t VALUES (1)");
            }

            Assert.Equal("1", await ScalarAsync(connection, "SELECT count(*) FROM t"));
            Assert.Equal("1", await ScalarAsync(
                connection, "SELECT count(*) FROM pg_locks WHERE locktype = 'advisory' AND pid = pg_backend_pid()"));
            scope.Complete();
        }

        await host.StopAsync();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("Category", "Long")]
    public async Task The_named_sessions_of_a_paused_replica_are_ended_and_no_others(bool isPooled)
    {
        Db orders = await DatabaseAsync("orders");
        await orders.AskAsync("ALTER TABLE t ADD PRIMARY KEY (id)");
        await using PgBouncer? pooler = isPooled ? await PgBouncer.StartAsync(_cluster, sessions: 10) : null;
        string[] settings = NamedSettings(orders, pooler);
        await using Worker paused = await StartProcessAsync(settings, "holds");
        await using Worker alive = await StartProcessAsync(settings, "holds");
        paused.Write(1, orders);
        alive.Write(2, orders);
        Assert.Equal(("holding", "holding"), (await paused.AnswerAsync(), await alive.AnswerAsync()));

        await paused.SignalAsync("STOP");

        await Until.TrueAsync(
            async () => await orders.AskAsync(
                "SELECT count(*) FROM pg_stat_activity WHERE datname = current_database() "
                + "AND application_name = 'till-7' AND xact_start IS NOT NULL") == "1",
            "one transaction is ended", 60_000);
        await orders.AskAsync("INSERT INTO t VALUES (1)");
        alive.Write(0);
        Assert.Equal("one_phase", await alive.AnswerAsync());
        await AssertEndedAsync(2, isThere: true, orders);
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task A_paused_replica_is_found_although_the_pooler_appends_its_address()
    {
        Db orders = await DatabaseAsync("orders");
        await orders.AskAsync("ALTER TABLE t ADD PRIMARY KEY (id)");
        await using PgBouncer pooler =
            await PgBouncer.StartAsync(_cluster, sessions: 10, setting: "application_name_add_host = 1");
        string[] settings =
            [.. SettingsOf(orders), $"ConnectionStrings:orders={pooler.ConnectionString($"Database={orders.Own}")}"];
        await using Worker paused = await StartProcessAsync(settings, "holds");
        await using Worker alive = await StartProcessAsync(settings, "holds");
        paused.Write(1, orders);
        alive.Write(2, orders);
        Assert.Equal(("holding", "holding"), (await paused.AnswerAsync(), await alive.AnswerAsync()));

        await paused.SignalAsync("STOP");

        await orders.AskAsync("SET lock_timeout = '30s'; INSERT INTO t VALUES (1)");
        alive.Write(0);
        Assert.Equal("one_phase", await alive.AnswerAsync());
    }

    private static string[] NamedSettings(Db orders, PgBouncer? pooler) =>
    [
        .. SettingsOf(orders),
        $"ConnectionStrings:orders={pooler?.ConnectionString($"Database={orders.Own}") ?? orders.Text};{Named}",
    ];

    private static async Task<string> ScalarAsync(DbConnection connection, string query)
    {
        await using DbCommand command = connection.CreateCommand();
        command.CommandText = query;
        return $"{await command.ExecuteScalarAsync()}";
    }
}
