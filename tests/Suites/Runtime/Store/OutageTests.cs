using System.Transactions;
using Ccr.Client;
using Ccr.Resources.Databases;
using Ccr.Resources.Xa;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;

namespace Ccr.Runtime.Tests;

/// <summary>The store goes down or fails over during a commit, and a replica lives through it.</summary>
[Trait("Category", "Long")]
public sealed class OutageTests(Servers servers, ITestOutputHelper output) : ReplicaTest(servers, output)
{
    private const string LogWrite = StoreTest.PreparedWrite;

    [Fact]
    public async Task A_pause_between_two_databases_does_not_fail_the_transaction_of_an_only_replica()
    {
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock");
        await using Worker only = await StartProcessAsync(SettingsOf(orders, stock), "steps");
        only.Write(1, orders, stock);
        Assert.Equal("holding", await only.AnswerAsync());

        await only.SignalAsync("STOP");
        await Task.Delay(SqlHeartbeat.DownAfter + TimeSpan.FromSeconds(1));
        only.Write(0);
        await only.SignalAsync("CONT");

        Assert.Contains(await only.AnswerAsync(), (string[])["manager", "database"]);
        await AssertEndedAsync(1, isThere: true, orders, stock);
    }

    [Fact]
    public async Task A_commit_stops_waiting_for_the_store_and_is_finished_when_it_is_back()
    {
        (IHost replica, Db logs, Db[] data) = await StartWithOwnStoreAsync("Ccr:RecoveryTimeoutMs=1");
        Task commit = await LoseDecisionAsync(replica, logs, data, isAssisted: false);

        TransactionInDoubtException unknown =
            await Assert.ThrowsAsync<TransactionInDoubtException>(() => commit.WaitAsync(TimeSpan.FromMinutes(2)));

        Assert.Equal("logs", Assert.IsType<CcrOutcomeUnknownException>(unknown.InnerException).Database);
        await PreparedAsync(data);
        logs.Gate.Open();
        await RecoveredAsync(data);
        await AssertEndedAsync(1, isThere: true, data);
        await BecomesAsync(replica, HealthStatus.Healthy);
        await WriteAsync(CcrOf(replica), 2, data);
    }

    [Fact]
    public async Task A_commit_that_waits_for_the_store_can_be_cancelled()
    {
        (IHost replica, Db logs, Db[] data) = await StartWithOwnStoreAsync("Ccr:RecoveryTimeoutMs=-1");
        await using AtomicAction action = await CcrOf(replica).BeginAsync();
        foreach (Db one in data)
        {
            await InsertAsync(await action.OpenAsync(CcrOf(replica).Database(one.Name)), 1);
        }

        using CancellationTokenSource cancel = new();
        Task lost = logs.Gate.LoseAnswerAsync(LogWrite);
        Task commit = action.CommitAsync(cancel.Token);
        await lost;
        await cancel.CancelAsync();

        await Assert.ThrowsAsync<CcrOutcomeUnknownException>(() => commit.WaitAsync(TimeSpan.FromMinutes(2)));
        logs.Gate.Open();
        await RecoveredAsync(data);
        await AssertEndedAsync(1, isThere: true, data);
    }

    /// <summary>Npgsql rolls a prepared branch back when it is told that the outcome is in doubt.</summary>
    [Fact]
    public async Task Stock_drivers_do_not_roll_back_a_decision_whose_fate_is_unknown()
    {
        (IHost replica, Db logs, Db[] data) = await StartWithOwnStoreAsync();
        Task commit = await LoseDecisionAsync(replica, logs, data, isAssisted: true);

        // A takeover of which the row says nothing more, by a replica with a database that this one lacks.
        await logs.AskAsync(
            "UPDATE ccr.slots SET mark = 2, epoch = epoch + 1, status = 'unfinished', resources = resources || ' x=1'");
        logs.Gate.Open();

        await Until.TrueAsync(
            () => commit.IsCompleted || Seen.Lines("Its scope waits for that").Length > 0, "it is unknown", 60_000);
        Assert.False(commit.IsCompleted);
        await logs.AskAsync("UPDATE ccr.slots SET resources = replace(resources, ' x=1', ''), mark = 4 WHERE mark = 2");
        await Assert.ThrowsAsync<TransactionInDoubtException>(() => commit.WaitAsync(TimeSpan.FromMinutes(2)));
        await AssertEndedAsync(1, isThere: true, data);
    }

    [Fact]
    public async Task After_a_synchronous_failover_under_load_the_survivors_recover_a_dead_replica()
    {
        await using PostgreSqlCluster primary = await PostgreSqlCluster.StartNewAsync();
        Db orders = await DatabaseAsync("orders", cluster: primary), stock = await DatabaseAsync("stock");
        await using PostgreSqlStandby standby = await PostgreSqlStandby.StartAsync(primary);
        string[] settings = [.. SettingsOf(orders, stock), InLog];
        Ledger ledger = new(orders, stock);
        await using Worker killed = await StartProcessAsync(settings, "load");
        await using Worker surviving = await StartProcessAsync(settings, "load");
        IHost survivor = await StartReplicaAsync(settings);
        await Task.WhenAll(ledger.StartAsync(killed), ledger.StartAsync(surviving), BeatsAsync(orders));
        await (await StartReplicaAsync(settings)).StopAsync(); // a free slot

        await primary.KillAsync();
        await killed.KillAsync();
        await standby.DisconnectAsync();
        await standby.FailOverAsync();

        await ledger.CommitsAsync(surviving);
        await surviving.KillAsync();
        await ledger.AssertWholeAsync();
        await Until.TrueAsync(
            async () => await orders.AskAsync("SELECT count(DISTINCT origin) FROM ccr.slots") == "1",
            "all slots are of the new server", 60_000);
        Assert.Empty(Seen.Lines("has lost confirmed writes"));
        await survivor.StopAsync();
    }

    [Fact]
    public async Task After_a_failover_to_an_asynchronous_standby_idle_slots_need_nobody()
    {
        await using PostgreSqlCluster primary = await PostgreSqlCluster.StartNewAsync();
        Db logs = await DatabaseAsync("logs", cluster: primary);
        await using PostgreSqlStandby standby = await PostgreSqlStandby.StartAsync(primary, isSynchronous: false);
        await using Worker killed = await StartProcessAsync(SettingsOf(logs));
        await BeatsAsync(logs);

        await killed.KillAsync();
        await primary.StopAsync();
        await standby.DisconnectAsync();
        await standby.FailOverAsync();

        IHost next = await StartReplicaAsync(SettingsOf(logs));
        await Until.TrueAsync(
            async () => await logs.AskAsync("SELECT status FROM ccr.slots WHERE node = 'shop-r1'") == "free",
            "the slot is retired", 60_000);
        await BecomesAsync(next, HealthStatus.Healthy);
        Assert.Empty(Seen.Values(50, "Text"));
        await next.StopAsync();
    }

    /// <summary>Waits until every replica has had a whole heartbeat.</summary>
    private static async Task BeatsAsync(Db store)
    {
        string before = await store.AskAsync("SELECT json_object_agg(node, beat - position)::text FROM ccr.slots");
        await Until.TrueAsync(
            async () => await store.AskAsync(
                $"SELECT bool_and(beat - position > ('{before}'::json ->> node)::int + 1) FROM ccr.slots "
                + "WHERE status = 'taken'") == "True",
            "the replicas beat", 60_000);
    }

    /// <summary>The store writes the decision about row 1, and is cut off before it can say so.</summary>
    private static async Task<Task> LoseDecisionAsync(IHost replica, Db logs, Db[] data, bool isAssisted)
    {
        Task lost = logs.Gate.LoseAnswerAsync(LogWrite);
        string before = await logs.AskAsync("SELECT position FROM ccr.slots");
        Task commit = SellAsync(CcrOf(replica), isAssisted, 1, data);
        await lost;
        await Until.TrueAsync(
            async () => await logs.AskAsync("SELECT position FROM ccr.slots") != before, "it is stored", 60_000);
        logs.Gate.Shut();
        return commit;
    }

    /// <summary>Returns when the log has nothing more to write.</summary>
    private async Task<(IHost Replica, Db Logs, Db[] Data)> StartWithOwnStoreAsync(params string[] more)
    {
        Db logs = await DatabaseAsync("logs");
        Db[] data = [await DatabaseAsync("orders"), await DatabaseAsync("stock")];
        IHost replica = await StartReplicaAsync([.. SettingsOf([logs, .. data]), InLog, .. more]);
        await WriteAsync(CcrOf(replica), 0, data);
        await BeatsAsync(logs);
        return (replica, logs, data);
    }
}
