using System.Data.Common;
using System.Transactions;
using Ccr.Messaging;
using Ccr.Resources.Databases;
using Ccr.Resources.Xa;
using MySqlConnector;

namespace Ccr.Runtime.Tests;

/// <summary>A branch in MySQL or MariaDB counts as prepared only if neither a crash nor a failover loses it.</summary>
[Trait("Category", "Integration")]
public sealed class MySqlDurabilityTests(Servers servers, ITestOutputHelper output) : TwoDatabasesTest(servers, output)
{
    private const string WaitingForReplica =
        "SELECT count(*) FROM information_schema.processlist WHERE state LIKE '%semi-sync ACK%'";

    /// <summary>No replica is connected, so whatever waits for one waits until the end of the test.</summary>
    private const string SemiSynchronous =
        "SET GLOBAL rpl_semi_sync_master_timeout = 3600000, GLOBAL rpl_semi_sync_master_enabled = ON";

    [Fact]
    public async Task A_server_that_can_lose_a_prepared_branch_takes_no_part_in_a_two_phase_commit()
    {
        await using MariaDbInstance server = await StartServerAsync();
        using TcpProxy gate = new(server.Port);
        Db[] both = [await DatabaseAsync("orders"), StockOf(server, gate)];
        await using CcrRuntime ccr = await StartAsync(both);
        await DecidesAsync(ccr, false, [both[1], both[0]]);
        int row = 0;

        foreach (string setting in (string[])["innodb_flush_log_at_trx_commit", "sync_binlog"])
        {
            await server.ExecuteAsync($"SET GLOBAL {setting} = 0");
            foreach (Db[] order in (Db[][])[both, [both[1], both[0]]])
            {
                Exception error = await Assert.ThrowsAnyAsync<Exception>(() => SellAsync(ccr, false, ++row, order));
                Assert.Contains($"stock: {setting} is not 1", $"{error}");
                Assert.Contains("disposable-database:stock", $"{error}");
                await AssertEndedAsync(row, isThere: false, both);
            }

            await WriteAsync(ccr, ++row, both[1]);
            await AssertEndedAsync(row, isThere: true, both[1]);
            await server.ExecuteAsync($"SET GLOBAL {setting} = 1");
        }

        await WriteAsync(ccr, ++row, both);
        await AssertEndedAsync(row, isThere: true, both);
    }

    [Fact]
    public async Task Such_a_server_neither_sends_nor_acknowledges_a_message()
    {
        await using MariaDbInstance server = await StartServerAsync("sync-binlog=0");
        using TcpProxy gate = new(server.Port);
        await using CcrRuntime ccr = await StartAsync(
            [StockOf(server, gate)], ccr => ccr.AddInbox("stock").AddOutbox("stock", new Broker()));

        DbException[] errors =
        [
            await Assert.ThrowsAnyAsync<DbException>(
                () => ccr.RunAsync(async cancel => await ccr.Inbox.TryAddAsync("shop", "1", cancel))),
            await Assert.ThrowsAnyAsync<DbException>(
                () => ccr.RunAsync(async cancel => await ccr.Outbox.SendAsync(new("sales", new byte[1]), cancel))),
        ];

        Assert.All(errors, error => Assert.Contains("sync_binlog is not 1", error.Message));
    }

    [Fact]
    public async Task Such_a_server_runs_no_callback()
    {
        await using MariaDbInstance server = await StartServerAsync("sync-binlog=0");
        using TcpProxy gate = new(server.Port);
        Db stock = StockOf(server, gate);
        await using CcrRuntime ccr = await StartAsync([stock]);
        int calls = 0;

        Exception[] errors =
        [
            await Assert.ThrowsAnyAsync<Exception>(() => ccr.RunAsync(SellAndCallAsync)),
            await Assert.ThrowsAnyAsync<Exception>(() => Task.Run(async () =>
            {
                using TransactionScope scope = Scope();
                await SellAndCallAsync(default);
                scope.Complete();
            })),
        ];

        Assert.All(errors, error => Assert.Contains("sync_binlog is not 1", $"{error}"));
        await AssertEndedAsync(1, isThere: false, stock);
        Assert.Empty((await ccr.Health.RefreshAsync(default)).Problems);
        await server.ExecuteAsync("SET GLOBAL sync_binlog = 1");
        await ccr.RunAsync(SellAndCallAsync);
        Assert.Equal(1, calls);

        async Task SellAndCallAsync(CancellationToken cancel)
        {
            await InsertAsync(await ccr.OpenAsync("stock", cancel), 1);
            ccr.AfterCommit(() => calls++);
        }
    }

    [Fact]
    public async Task The_health_names_the_setting_before_the_first_refusal()
    {
        await using MariaDbInstance server = await StartServerAsync("sync-binlog=0");
        using TcpProxy gate = new(server.Port);
        await using CcrRuntime ccr = await StartAsync([await DatabaseAsync("orders"), StockOf(server, gate)]);

        Assert.Contains("sync_binlog is not 1", Assert.Single((await ccr.Health.RefreshAsync(default)).Problems).Cause);
        await server.ExecuteAsync("SET GLOBAL sync_binlog = 1");
        await Until.TrueAsync(async () => (await ccr.Health.RefreshAsync(default)).Problems is [], "it is healthy");
    }

    [Fact]
    [Trait("Servers", "MariaDB")]
    public async Task A_row_of_a_message_does_not_count_while_its_writer_waits_for_the_replica()
    {
        await using MariaDbInstance server = await StartServerAsync("rpl-semi-sync-master-wait-point=AFTER_COMMIT");
        MySqlMessages sql = new();
        await server.ExecuteAsync($"{sql.OutboxTables.Definitions}; {sql.InboxTables.Definitions}");
        await server.ExecuteAsync($"INSERT INTO ccr_outbox_servers VALUES ('shop', '', 0, NULL); {SemiSynchronous}");
        Task writer = server.ExecuteAsync("""
            XA START 'a'; INSERT INTO ccr_inbox VALUES ('shop', '1', NOW());
            INSERT INTO ccr_outbox (application, id, destination, headers, body, action, origin, created_at)
            VALUES ('shop', '1', 'sales', '', '', '', 'a', NOW()); XA END 'a'; XA PREPARE 'a'; XA COMMIT 'a'
            """);
        await Until.TrueAsync(async () => await server.ScalarAsync(WaitingForReplica) != "0", "the commit waits");
        await using MySqlConnection relay = new(server.ConnectionString()), consumer = new(server.ConnectionString());
        await Task.WhenAll(relay.OpenAsync(), consumer.OpenAsync());
        await ExecuteAsync(consumer, "BEGIN");

        await Task.WhenAll(
            Assert.ThrowsAsync<ExplainedException>(
                () => new OutboxTable(sql, "shop").BeginPageAsync(relay, 0, 9, 9, default)),
            Assert.ThrowsAsync<ExplainedException>(() => sql.TryAddToInboxAsync(
                consumer, "test", [new("consumer", "shop"), new("id", "1"), new("seconds", 9)], default)));

        await server.ExecuteAsync("SET GLOBAL rpl_semi_sync_master_enabled = OFF");
        await writer;
    }

    [Fact]
    public async Task Recovery_finishes_a_branch_in_such_a_server()
    {
        await using MariaDbInstance server = await StartServerAsync("sync-binlog=0");
        using TcpProxy gate = new(server.Port);
        Db[] both = [await DatabaseAsync("orders"), StockOf(server, gate)];
        await using (Worker worker = await Worker.StartAsync(
            [.. LogSetting, .. both.SelectMany(one => one.Settings), "Ccr:AcceptedRisks=disposable-database:stock"]))
        {
            Task decided = gate.SwallowAsync(both[1].SecondPhase);
            worker.Write(1, both);
            await decided;
            await worker.KillAsync();
        }

        gate.Disconnect();
        gate.Open();
        Assert.True(await both[1].HasPreparedAsync());
        await using Worker undeclared = await StartWorkerAsync(both);

        await RecoveredAsync(both);
        await AssertEndedAsync(1, isThere: true, both);
    }

    [Fact]
    [Trait("Servers", "MariaDB")] // MySQL's XA PREPARE waits by itself
    public async Task Nothing_is_decided_before_the_replica_has_the_prepared_branch()
    {
        await using MariaDbInstance server = await StartServerAsync("rpl-semi-sync-master-wait-point=AFTER_COMMIT");
        using TcpProxy gate = new(server.Port);
        Db[] both = [await DatabaseAsync("orders"), StockOf(server, gate)];
        await using CcrRuntime ccr = await StartAsync(both);
        await DecidesAsync(ccr, false, both);
        await server.ExecuteAsync(SemiSynchronous);

        Task sale = SellAsync(ccr, false, 1, both);
        await Until.TrueAsync(async () => await server.ScalarAsync(WaitingForReplica) != "0", "the commit waits");

        Assert.False(await both[0].HasAsync(1));
        await server.ExecuteAsync("SET GLOBAL rpl_semi_sync_master_enabled = OFF");
        await sale;
        await AssertEndedAsync(1, isThere: true, both);
    }

    [Fact]
    [Trait("Servers", "MariaDB")]
    public async Task Without_a_table_to_wait_through_the_late_wait_point_is_refused()
    {
        await using MariaDbInstance server = await StartServerAsync(
            "rpl-semi-sync-master-wait-point=AFTER_COMMIT", "rpl-semi-sync-master-enabled=ON",
            "rpl-semi-sync-master-timeout=1");
        using TcpProxy gate = new(server.Port);
        Db[] both = [await DatabaseAsync("orders"), StockOf(server, gate)];
        await using CcrRuntime ccr = await StartAsync(both, ccr => ccr.DecideInLog());

        Exception error = await Assert.ThrowsAnyAsync<Exception>(() => WriteAsync(ccr, 1, both));

        Assert.Contains("rpl_semi_sync_master_wait_point", $"{error}");
        await AssertEndedAsync(1, isThere: false, both);
        await server.ExecuteAsync("SET GLOBAL rpl_semi_sync_master_wait_point = AFTER_SYNC");
        await WriteAsync(ccr, 2, both);
        await AssertEndedAsync(2, isThere: true, both);
    }

    [Fact]
    [Trait("Servers", "MariaDB")]
    public async Task A_wait_on_another_server_does_not_count()
    {
        await using MariaDbInstance server = await StartServerAsync();
        ReplicaWait wait = new(XaDatabase.MariaDb("stock", server.TcpConnectionString()));

        await Task.WhenAll(Enumerable.Range(0, 8).Select(_ => wait.WaitAsync(server: 1, default)));
        ExplainedException error = await Assert.ThrowsAsync<ExplainedException>(() => wait.WaitAsync(2, default));

        Assert.Equal(Protocol.Messages.RefusalCode.RetryLater, error.Refusal.Code);
        Assert.Equal("0", await server.ScalarAsync("SELECT count(*) FROM ccr_decisions"));
    }

    private static async Task<MariaDbInstance> StartServerAsync(params string[] settings)
    {
        MariaDbInstance server =
            await MariaDbInstance.StartNewAsync(["log-bin=log", "server-id=1", "sync-binlog=1", .. settings]);
        await server.ExecuteAsync("CREATE TABLE t (id int)");
        return server;
    }

    private static Db StockOf(MariaDbInstance server, TcpProxy gate) =>
        new("stock", IsMariaDb: true, "test", gate, sql => server.ScalarAsync(sql));
}
