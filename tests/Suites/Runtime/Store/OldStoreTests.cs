using Ccr.Resources.Databases;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;

namespace Ccr.Runtime.Tests;

/// <summary>The store is an old copy: a missing record rolls nothing back, and the health check says so.</summary>
[Trait("Category", "Long")]
public sealed class OldStoreTests(Servers servers, ITestOutputHelper output) : ReplicaTest(servers, output)
{
    private const string OldCopy = "is an old copy";

    [Theory]
    [InlineData("tables", true)]
    [InlineData("rows", false)]
    [InlineData("nothing", false)]
    [InlineData("tables", false)]
    public async Task After_a_restore_a_decision_that_is_missing_rolls_nothing_back(string restored, bool isMariaDb)
    {
        Db logs = await DatabaseAsync("logs", isMariaDb);
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock");
        string[] settings = [.. SettingsOf(logs, orders, stock), InLog];
        string[] tables = [StoreTest.Slots(logs), StoreTest.Log(logs)];
        Task EachAsync(Func<string, string> sql) => logs.AskAsync(string.Join("; ", tables.Select(sql)));
        string Backup(string table) => isMariaDb
            ? $"CREATE TABLE {table}_old LIKE {table}; INSERT INTO {table}_old SELECT * FROM {table}"
            : $"CREATE TABLE {table}_old (LIKE {table} INCLUDING ALL); INSERT INTO {table}_old SELECT * FROM {table}";
        if (restored == "rows")
        {
            // The same tables show nothing. Only the later epoch of the branches does.
            await (await StartReplicaAsync(settings)).StopAsync();
            await EachAsync(Backup);
        }

        await using Worker killed = await StartProcessAsync(settings, failpoint: AfterDecision);
        await (restored == "tables" ? EachAsync(Backup) : Task.CompletedTask);
        killed.Write(1, orders, stock);
        await killed.ExitCodeAsync();
        await CommitByHandAsync(orders);
        await EachAsync(table => restored switch
        {
            "tables" => $"DROP TABLE {table}; ALTER TABLE {table}_old RENAME TO {table.Split('.')[^1]}",
            "rows" => $"DELETE FROM {table}; INSERT INTO {table} SELECT * FROM {table}_old",
            _ => $"DROP TABLE {table}",
        });

        IHost next = await StartReplicaAsync(settings);

        await BecomesAsync(next, HealthStatus.Degraded, OldCopy);
        await WriteAsync(CcrOf(next), 2, orders, stock);
        await next.StopAsync();
        await CommitByHandAsync(stock);
        await AssertEndedAsync(1, isThere: true, orders, stock);
    }

    [Fact]
    public async Task A_clone_ends_neither_the_branches_nor_the_sessions_of_the_original()
    {
        Db logs = await DatabaseAsync("logs"), clone = await DatabaseAsync("logs");
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock");
        await (await StartReplicaAsync(SettingsOf(clone))).StopAsync();
        string[] settings = [.. SettingsOf(logs, orders, stock), InLog];
        await using Worker prepared = await StartProcessAsync(settings, failpoint: BeforeDecision, pauses: true);
        await using Worker working = await StartProcessAsync(settings, "holds");
        working.Write(2, orders, stock);
        Assert.Equal("holding", await working.AnswerAsync());
        prepared.Write(1, orders, stock);
        await Until.TrueAsync(() => prepared.IsPaused, "it has prepared", 60_000);
        await working.SignalAsync("STOP"); // or it would take the other one over
        await PreparedAsync(orders, stock);
        foreach (string table in (string[])["ccr.slots", "ccr.log"])
        {
            string rows = await logs.AskAsync($"SELECT json_agg(one)::text FROM {table} one");
            await clone.AskAsync($"DELETE FROM {table}; "
                + $"INSERT INTO {table} SELECT * FROM json_populate_recordset(NULL::{table}, '{rows}')");
        }

        IHost staging = await StartReplicaAsync(SettingsOf(clone, orders, stock));

        await BecomesAsync(staging, HealthStatus.Degraded, "shop-r1 is not recovered, because the store " + OldCopy);
        await Until.TrueAsync(
            async () => await clone.AskAsync("SELECT status FROM ccr.slots WHERE node = 'shop-r2'") == "free",
            "the copy of the slot without a prepared branch is retired", 60_000);
        await staging.StopAsync();
        await prepared.SignalAsync("CONT");
        await working.SignalAsync("CONT");
        working.Write(0);
        Assert.Equal(("manager", "manager"), (await prepared.AnswerAsync(), await working.AnswerAsync()));
        await AssertEndedAsync(1, isThere: true, orders, stock);
        await AssertEndedAsync(2, isThere: true, orders, stock);
    }

    /// <summary>Without a replica that has lived through it, only the administrator knows the standby.</summary>
    [Theory]
    [InlineData(true)]
    public async Task After_a_failover_the_slot_of_a_dead_replica_waits_for_the_administrator(bool isSynchronous)
    {
        await using PostgreSqlCluster primary = await PostgreSqlCluster.StartNewAsync();
        Db logs = await DatabaseAsync("logs", cluster: primary);
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock");
        string[] settings = [.. SettingsOf(logs, orders, stock), InLog];
        await using Worker killed = await StartProcessAsync(settings, failpoint: AfterDecision, pauses: true);
        await using PostgreSqlStandby standby = await PostgreSqlStandby.StartAsync(primary, isSynchronous);
        await (isSynchronous ? Task.CompletedTask : standby.DisconnectAsync());
        string before = await logs.AskAsync("SELECT position FROM ccr.slots");
        killed.Write(1, orders, stock);
        await Until.TrueAsync(() => killed.IsPaused, "it has decided", 60_000);
        await killed.KillAsync();
        await CommitByHandAsync(orders);
        await (isSynchronous ? standby.DisconnectAsync() : Task.CompletedTask);
        await standby.FailOverAsync();
        Assert.Equal(isSynchronous, await logs.AskAsync($"SELECT position > {before} FROM ccr.slots") == "True");

        IHost next = await StartReplicaAsync(settings);

        string health = await BecomesAsync(next, HealthStatus.Degraded, OldCopy);
        Assert.True(await stock.HasPreparedAsync());
        await (isSynchronous ? Task.CompletedTask : CommitByHandAsync(stock));
        await logs.AskAsync(isSynchronous
            ? health[health.IndexOf("UPDATE", StringComparison.Ordinal)..].Split(". Otherwise")[0]
            : health[health.IndexOf("DELETE", StringComparison.Ordinal)..].Split(" See '")[0]);
        await RecoveredAsync(stock);
        await AssertEndedAsync(1, isThere: true, orders, stock);
        await BecomesAsync(next, HealthStatus.Healthy);
        await next.StopAsync();
    }

    [Theory]
    [InlineData(false)]
    public Task The_slot_also_waits_with_an_asynchronous_standby(bool isSynchronous) =>
        After_a_failover_the_slot_of_a_dead_replica_waits_for_the_administrator(isSynchronous);

    [Fact]
    public async Task A_living_replica_goes_on_after_a_failover_and_reports_only_a_loss()
    {
        await using PostgreSqlCluster primary = await PostgreSqlCluster.StartNewAsync();
        Db logs = await DatabaseAsync("logs", cluster: primary);
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock");
        IHost replica = await StartReplicaAsync([.. SettingsOf(logs, orders, stock), InLog]);
        await using PostgreSqlStandby standby = await PostgreSqlStandby.StartAsync(primary);
        await WriteAsync(CcrOf(replica), 1, orders, stock);
        string origin = await logs.AskAsync("SELECT origin FROM ccr.slots");
        await standby.DisconnectAsync();
        await standby.FailOverAsync();

        await Until.TrueAsync(
            async () => await logs.AskAsync("SELECT origin FROM ccr.slots") != origin,
            "it vouches for its log", 60_000);
        await BecomesAsync(replica, HealthStatus.Healthy);
        await WriteAsync(CcrOf(replica), 2, orders, stock);
        await logs.AskAsync("UPDATE ccr.slots SET beat = 0");
        await BecomesAsync(replica, HealthStatus.Degraded, "has lost confirmed writes of shop-r1");
        await WriteAsync(CcrOf(replica), 3, orders, stock);
        await AssertEndedAsync(3, isThere: true, orders, stock);
        await replica.StopAsync();
    }

    /// <summary>Fails unless the branch is still prepared.</summary>
    private static async Task CommitByHandAsync(Db database) => await database.AskAsync("COMMIT PREPARED '"
        + await database.AskAsync("SELECT gid FROM pg_prepared_xacts WHERE database = current_database()") + "'");
}
