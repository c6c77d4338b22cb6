using System.Transactions;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Ccr.Runtime.Tests;

/// <summary>What waits for an asynchronous standby, and what does not (ADR 0046).</summary>
[Trait("Category", "Integration")]
public sealed class StandbyWaitTests(Servers servers, ITestOutputHelper output) : StandbyTest(servers, output)
{
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(1);

    /// <summary>The last COMMIT PREPARED is still on the link, so the failover also brings a branch back.</summary>
    [Theory]
    [InlineData(false, false)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    public async Task Sales_survive_the_promotion_of_a_lagging_standby(bool decides, bool isAssisted)
    {
        (Db orders, Db stock) = (await DatabaseAsync("orders"), await DatabaseAsync("stock", cluster: Primary));
        await FollowAsync();
        CcrRuntime ccr = await StartShopAsync([orders, stock], Endless);
        Db[] opened = decides ? [stock, orders] : [orders, stock];
        await DecidesAsync(ccr, isAssisted, opened);
        Link.Delay = TimeSpan.FromMilliseconds(200);
        await Task.WhenAll(Enumerable.Range(1, 3).Select(row => SellAsync(ccr, isAssisted, row, opened)));
        await FailOverAsync();

        await RecoveredAsync(orders, stock);
        foreach (int row in Enumerable.Range(1, 3))
        {
            await AssertEndedAsync(row, isThere: true, orders, stock);
        }

        await BecomesAsync(LastReplica, HealthStatus.Healthy);
    }

    [Fact]
    public async Task The_log_decides_only_when_the_standby_has_the_record()
    {
        Db store = await DatabaseAsync("log", cluster: Primary);
        Db[] others = [await DatabaseAsync("orders"), await DatabaseAsync("stock")];
        await FollowAsync();
        CcrRuntime ccr = await StartShopAsync([store, .. others], Endless, InLog);
        await SellAsync(ccr, isAssisted: false, 0, others);

        Task sale = await HoldAsync(() => SellAsync(ccr, isAssisted: false, 1, others));
        Assert.False(await others[0].HasAsync(1) || await others[1].HasAsync(1));
        const string Beat = "SELECT max(beat) FROM ccr.slots";
        string before = await store.AskAsync(Beat);
        await Until.TrueAsync(async () => await store.AskAsync(Beat) != before, "a heartbeat passes", 60_000);
        Link.Heal();
        await sale.WaitAsync(Limit);
        await AssertEndedAsync(1, isThere: true, others);
    }

    [Fact]
    public async Task A_commit_that_the_log_forgets_is_on_the_standby()
    {
        (Db orders, Db stock) = (await DatabaseAsync("orders"), await DatabaseAsync("stock", cluster: Primary));
        await FollowAsync();
        CcrRuntime ccr = await StartShopAsync([orders, stock], Endless, InLog);
        Link.Delay = TimeSpan.FromMilliseconds(200);
        await SellAsync(ccr, isAssisted: false, 1, [orders, stock]);
        stock.Gate.Shut(); // Ccr cannot finish the branch again
        await FailOverAsync();

        await AssertEndedAsync(1, isThere: true, orders, stock);
        stock.Gate.Open();
    }

    [Fact]
    public async Task A_message_a_callback_and_an_acknowledgement_wait_in_one_database()
    {
        (Db orders, Db stock) = (await DatabaseAsync("orders"), await DatabaseAsync("stock", cluster: Primary));
        await FollowAsync();
        CcrRuntime ccr = await StartShopAsync([orders, stock], Endless);
        await CommitAsync(ccr, "first");
        await ccr.RunAsync(async cancel => await ccr.Inbox.TryAddAsync("billing", "first", cancel));
        await HasRowsAsync(stock, "outbox", 0);

        // The row is due at once, and names no transaction. So a sweep finds it while its writer waits.
        Task sent = await HoldAsync(() => Task.Run(() => CommitAsync(ccr, "held")));
        await stock.AskAsync("UPDATE ccr.outbox SET retry_at = NULL, action = '', created_at = '2020-01-01'");
        bool hasCalled = false;
        Task called = ccr.RunAsync(async cancel =>
        {
            await InsertAsync(await ccr.OpenAsync("stock", cancel), 1);
            ccr.AfterCommit(() => hasCalled = true);
        });
        Task[] received = [ReceiveAsync(), ReceiveAsync()]; // one of them is a duplicate
        await Until.TrueAsync(
            async () => await stock.HasAsync(1) && (Broker.Bodies.Contains("held") || await Primary.ScalarAsync(
                "SELECT count(*) FROM pg_stat_activity WHERE application_name LIKE 'ccr-manager messages%' "
                + "AND query LIKE '%wal_senders%'") != "0"),
            "the callback's transaction has committed, and a sweep has the message", 60_000);
        await HasRowsAsync(stock, "inbox", 1, "id = 'held'");

        Assert.Equal(["first"], Broker.Bodies);
        Assert.False(hasCalled);
        Assert.DoesNotContain([sent, called, .. received], one => one.IsCompleted);
        Link.Heal();
        await Task.WhenAll([sent, called, .. received]).WaitAsync(Limit);
        await Broker.HasAsync("held");
        Assert.True(hasCalled);

        Task ReceiveAsync() => ccr.RunAsync(async cancel => await ccr.Inbox.TryAddAsync("billing", "held", cancel));
    }

    [Fact]
    public async Task A_rollback_and_a_single_database_wait_for_nothing()
    {
        (Db orders, Db stock) = (await DatabaseAsync("orders"), await DatabaseAsync("stock", cluster: Primary));
        await FollowAsync();
        CcrRuntime ccr = await StartShopAsync([orders, stock], Endless);
        await DecidesAsync(ccr, isAssisted: false, [orders, stock]);
        Link.BlocksResponses = true;

        await SellAsync(ccr, isAssisted: false, 1, [stock]).WaitAsync(Limit);
        await Task.Run(async () =>
        {
            using TransactionScope scope = Scope();
            await InsertAsync(await ccr.OpenAsync("orders"), 2);
            await InsertAsync(await ccr.OpenAsync("stock"), 2);
        }).WaitAsync(Limit);

        Assert.True(await stock.HasAsync(1));
        await AssertEndedAsync(2, isThere: false, orders, stock);
    }

    [Theory]
    [InlineData("replica")]
    [InlineData("reports")]
    public async Task A_standby_that_is_never_promoted_delays_nothing(string nameOrSlot)
    {
        (Db orders, Db stock) = (await DatabaseAsync("orders", cluster: Primary), await DatabaseAsync("stock"));
        await FollowAsync(slot: "reports");
        Link.BlocksResponses = true;
        CcrRuntime ccr = await StartShopAsync(
            [orders, stock], Endless, InLog, $"Ccr:AcceptedRisks=standby-never-promoted:{nameOrSlot}");

        await SellAsync(ccr, isAssisted: false, 1, [orders, stock]).WaitAsync(Limit);
        await BecomesAsync(LastReplica, HealthStatus.Healthy);
    }

    [Fact]
    public async Task A_role_without_the_statistics_reads_the_position_of_the_slot()
    {
        (Db orders, Db stock) = (await DatabaseAsync("orders"), await DatabaseAsync("stock", cluster: Primary));
        await stock.AskAsync($"CREATE ROLE shop LOGIN; ALTER DATABASE {stock.Own} OWNER TO shop");
        await FollowAsync(slot: "reports");
        CcrRuntime ccr = await StartShopAsync([orders, stock with { User = "shop" }], Endless);
        await DecidesAsync(ccr, isAssisted: false, [orders, stock]);

        Task sale = await HoldAsync(() => SellAsync(ccr, isAssisted: false, 1, [orders, stock]));
        Assert.False(await orders.HasAsync(1));
        Link.Heal();
        await sale.WaitAsync(Limit);
        await BecomesAsync(LastReplica, HealthStatus.Healthy);
    }

    /// <summary>The transactions behind the first one take all other sessions, and wait for its row in stock.</summary>
    [Fact]
    [Needs("pgbouncer")]
    public async Task The_deciding_database_keeps_its_session_behind_a_pooler_while_it_waits()
    {
        (Db stock, Db orders) = (await DatabaseAsync("stock"), await DatabaseAsync("orders", cluster: Primary));
        await Primary.ExecuteAsync("CREATE TABLE t (id int)");
        await stock.AskAsync("INSERT INTO t VALUES (-1)");
        await FollowAsync();
        await using PgBouncer pooler = await PgBouncer.StartAsync(Primary, sessions: 3);
        await using CcrRuntime ccr =
            await StartAsync([stock], ccr => ccr.AddPostgreSql("orders", pooler.ConnectionString()));
        await DecidesAsync(ccr, isAssisted: false, [orders, stock]);
        Link.Delay = TimeSpan.FromMilliseconds(20);

        await Task.WhenAll(Enumerable.Range(1, 8).Select(row => ccr.RunAsync(
            async cancel =>
            {
                await InsertAsync(await ccr.OpenAsync("orders", cancel), row);
                await ExecuteAsync(await ccr.OpenAsync("stock", cancel), "UPDATE t SET id = id - 1 WHERE id < 0");
            },
            new CcrRunOptions { RetriesMax = 0 })));
        Assert.True(await stock.HasAsync(-9));
    }
}
