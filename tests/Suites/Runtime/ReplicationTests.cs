using System.Transactions;
using Npgsql;

namespace Ccr.Runtime.Tests;

/// <summary>With synchronous replication, nothing counts before the standby has it.</summary>
[Trait("Category", "Long")]
public sealed partial class ReplicationTests(Servers servers, ITestOutputHelper output)
    : TwoDatabasesTest(servers, output)
{
    private const string Waiting = "FROM pg_stat_activity WHERE wait_event = 'SyncRep'";
    private const string WaitingForReplica =
        "SELECT count(*) FROM information_schema.processlist WHERE state LIKE '%semi-sync ACK%'";

    /// <summary>MariaDB executes the first comment, and MySQL the second.</summary>
    private const string StatementLimit = "SET /*M! max_statement_time = 2 */ /*!80000 max_execution_time = 2000 */;";

    [Theory]
    [InlineData(false, true, "timeout")]
    [InlineData(false, true, "pg_cancel_backend")]
    [InlineData(false, false, "synchronous_commit")]
    [InlineData(true, false, "pg_cancel_backend")]
    [InlineData(false, true, "pg_terminate_backend")]
    [InlineData(false, false, "timeout")]
    [InlineData(true, true, "timeout")]
    public async Task A_failover_splits_no_transaction_whose_wait_for_the_standby_was_ended(
        bool isAssisted, bool decides, string endedBy)
    {
        await using PostgreSqlCluster primary = await PostgreSqlCluster.StartNewAsync();
        await using PostgreSqlStandby standby = await PostgreSqlStandby.StartAsync(primary);
        Db replicated = await DatabaseAsync("replicated", cluster: primary), other = await DatabaseAsync("other");
        replicated = endedBy == "timeout" ? With(replicated, "Command Timeout=3") : replicated;
        Db[] both = decides ? [replicated, other] : [other, replicated];
        await using CcrRuntime ccr = await StartAsync(both);
        await DecidesAsync(ccr, isAssisted, both);

        await standby.DisconnectAsync();
        Task sale = SellAsync(
            ccr, isAssisted, 1, both, endedBy == "synchronous_commit" ? "SET LOCAL synchronous_commit = local;" : "");
        if (endedBy.StartsWith("pg_", StringComparison.Ordinal))
        {
            await Until.TrueAsync(
                async () => await primary.ScalarAsync($"SELECT count({endedBy}(pid)) {Waiting}") != "0", "it waits");
        }

        // The manager takes advisory locks too, so the sale must also have reached its commit.
        await Until.TrueAsync(
            async () => sale.IsCompleted || (await both[1].HasPreparedAsync() && await IsCheckingAsync(primary)),
            "it has ended, or is being checked");
        await standby.FailOverAsync();
        Exception? failure = await Record.ExceptionAsync(() => sale);

        await RecoveredAsync(both);
        await AssertEndedAsync(1, isThere: false, both);
        Assert.IsAssignableFrom<TransactionException>(failure);
    }

    [Theory]
    [InlineData(false, "SET statement_timeout = '2s';")]
    [InlineData(true, "SET synchronous_commit = off;")]
    [InlineData(false, "SET synchronous_commit = off;")]
    public async Task The_log_keeps_its_decision_until_the_standby_has_the_second_phase(bool isAssisted, string setting)
    {
        await using PostgreSqlCluster primary = await PostgreSqlCluster.StartNewAsync();
        await using PostgreSqlStandby standby = await PostgreSqlStandby.StartAsync(primary);
        Db[] both = [await DatabaseAsync("replicated", cluster: primary), await DatabaseAsync("other")];
        await using CcrRuntime ccr = await StartAsync(both, ccr => ccr.DecideInLog());

        // The answer of the other database is the last thing that the decision waits for.
        await using NpgsqlConnection holder = await HoldAsync(both[1]);
        Task sale = SellAsync(ccr, isAssisted, 1, both, setting);
        await Until.TrueAsync(both[0].HasPreparedAsync, "the branch is prepared");
        await Until.TrueAsync(
            async () => await both[1].AskAsync("SELECT count(*) FROM pg_locks WHERE NOT granted") != "0", "it waits");
        await both[0].AskAsync("INSERT INTO t VALUES (0)"); // returns when the standby has everything before it
        await standby.DisconnectAsync();
        await ExecuteAsync(holder, "COMMIT");
        await Until.TrueAsync(() => IsCheckingAsync(primary), "Ccr waits for the standby");
        await standby.FailOverAsync();
        Exception? failure = await Record.ExceptionAsync(() => sale);

        await using CcrRuntime restarted = await RestartAsync(ccr, both);
        await RecoveredAsync(both);
        await AssertEndedAsync(1, isThere: failure is null, both);
    }

    [Fact]
    public async Task A_failover_to_an_asynchronous_standby_is_logged()
    {
        await using PostgreSqlCluster primary = await PostgreSqlCluster.StartNewAsync();
        await using PostgreSqlStandby standby = await PostgreSqlStandby.StartAsync(primary, isSynchronous: false);
        Db[] both = [await DatabaseAsync("replicated", cluster: primary), await DatabaseAsync("other")];
        await using CcrRuntime ccr = await StartAsync(both);
        await SellAsync(ccr, isAssisted: false, 0, both);

        await standby.DisconnectAsync();
        await standby.FailOverAsync();
        await Until.TrueAsync(() => Seen.Lines("timeline 1 to 2").Length > 0, "the failover is reported", 90_000);
    }

    [Theory]
    [InlineData("Default Command Timeout=3", "")]
    [InlineData("Default Command Timeout=4", StatementLimit)]
    [Trait("Servers", "All")]
    public async Task MariaDB_confirms_no_commit_that_its_semi_synchronous_replica_lacks(string setting, string before)
    {
        await using MariaDbInstance primary = await SemiSynchronousAsync(), replica = await ReplicaAsync(primary);
        using TcpProxy gate = new(primary.Port);
        Db orders = With(new Db("orders", true, "test", gate, sql => primary.ScalarAsync(sql)), setting);
        await using CcrRuntime ccr = await StartAsync([orders]);
        await SellAsync(ccr, false, 0, [orders], before);

        await replica.KillAsync();

        await Assert.ThrowsAsync<TransactionInDoubtException>(() => SellAsync(ccr, false, 1, [orders], before));
        Assert.Equal("1", await primary.ScalarAsync(WaitingForReplica));
    }

    [Fact]
    [Trait("Servers", "All")]
    public async Task Recovery_leaves_an_XA_COMMIT_alone_that_waits_for_the_replica()
    {
        await using MariaDbInstance primary = await SemiSynchronousAsync(), replica = await ReplicaAsync(primary);
        using TcpProxy gate = new(primary.Port);
        Db orders = new("orders", true, "test", gate, sql => primary.ScalarAsync(sql));
        Db[] both = [With(orders, "Default Command Timeout=3"), await DatabaseAsync("other")];
        await primary.ExecuteAsync($"SET GLOBAL rpl_semi_sync_{SourceOf(primary)}_wait_point = AFTER_SYNC");
        await using CcrRuntime ccr = await StartAsync(both, ccr => ccr.DecideInLog());
        await using NpgsqlConnection holder = await HoldAsync(both[1]);
        Task sale = SellAsync(ccr, false, 1, both);
        await Until.TrueAsync(
            async () => await replica.ScalarAsync("XA RECOVER") != ""
                && await primary.ScalarAsync(WaitingForReplica) == "0",
            "the replica has the branch");

        await replica.KillAsync();
        int before = await ScansAsync(primary);
        await ExecuteAsync(holder, "COMMIT");
        await Until.TrueAsync(async () => await ScansAsync(primary) > before + 3, "recovery keeps trying", 90_000);

        Assert.Equal("1", await primary.ScalarAsync(WaitingForReplica));
        await replica.StartAsync();
        await sale;
        await Until.TrueAsync(async () => await replica.ScalarAsync("SELECT count(*) FROM t") == "1", "it has the row");
        await RecoveredAsync(both);
        await AssertEndedAsync(1, isThere: true, both);
    }

    /// <summary>True while Ccr waits for the standby before it acts, or for the transaction that decides.</summary>
    private static async Task<bool> IsCheckingAsync(PostgreSqlCluster primary) =>
        await primary.ScalarAsync("SELECT count(*) FROM pg_locks WHERE locktype = 'advisory' OR NOT granted") != "0";

    private static Task<int> ScansAsync(MariaDbInstance server) => server.StatusAsync("Com_xa_recover");

    /// <summary>Blocks the PREPARE of row 1 until the holder commits.</summary>
    private static async Task<NpgsqlConnection> HoldAsync(Db database)
    {
        await database.AskAsync("ALTER TABLE t ADD UNIQUE (id) DEFERRABLE INITIALLY DEFERRED");
        NpgsqlConnection holder = new(database.Text + ";Enlist=false;Pooling=false");
        await holder.OpenAsync();
        await ExecuteAsync(holder, "BEGIN; INSERT INTO t VALUES (1); DELETE FROM t");
        return holder;
    }

    private static string SourceOf(MariaDbInstance server) => server.IsMySql ? "source" : "master";

    private static async Task<MariaDbInstance> SemiSynchronousAsync()
    {
        MariaDbInstance primary = await MariaDbInstance.StartNewAsync(
            ["log-bin=log", "server-id=1", "sync-binlog=1", .. Plugin("semisync_source.so")]);
        string prefix = $"GLOBAL rpl_semi_sync_{SourceOf(primary)}";
        await primary.ExecuteAsync($"CREATE TABLE t (id int); SET {prefix}_timeout = 3600000, {prefix}_enabled = ON");
        return primary;
    }

    /// <summary>MariaDB has semi-synchronous replication built in.</summary>
    private static string[] Plugin(string file) => CondaServers.AreUsed ? [$"plugin-load-add={file}"] : [];

    private static async Task<MariaDbInstance> ReplicaAsync(MariaDbInstance primary)
    {
        string setting = primary.IsMySql ? "rpl_semi_sync_replica_enabled" : "rpl_semi_sync_slave_enabled";
        MariaDbInstance replica = await MariaDbInstance.StartNewAsync(
            ["server-id=2", .. Plugin("semisync_replica.so"), $"{setting}=ON"]);
        string source = SourceOf(primary);
        await replica.ExecuteAsync(
            $"CHANGE {(primary.IsMySql ? "REPLICATION " : "")}{source} TO {source}_host = '127.0.0.1', "
            + $"{source}_port = {primary.Port}, {source}_user = 'root'; START REPLICA");
        await Until.TrueAsync(async () => await replica.ScalarAsync("SHOW TABLES") == "t", "the replica follows");
        return replica;
    }

    /// <summary>A start scans at once.</summary>
    private async Task<CcrRuntime> RestartAsync(CcrRuntime ccr, Db[] databases)
    {
        await ccr.DisposeAsync();
        return await StartAsync(databases, ccr => ccr.DecideInLog());
    }
}
