using System.Transactions;
using Ccr.CcrManager;
using Ccr.Client;
using Ccr.Resources.Xa;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;

namespace Ccr.Runtime.Tests;

/// <summary>A transaction that a database decides needs neither the log nor the store (ADR 0031).</summary>
[Trait("Category", "Integration")]
public sealed class StandaloneTests(Servers servers, ITestOutputHelper output) : ReplicaTest(servers, output)
{
    [Theory]
    [InlineData(false, false)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    public async Task Not_even_the_first_transaction_of_a_replica_goes_through_the_log(bool isMariaDb, bool isAssisted)
    {
        Db orders = await DatabaseAsync("orders", isMariaDb), stock = await DatabaseAsync("stock");
        IHost replica = await StartReplicaAsync(DefaultsOf(orders, stock));

        await SellAsync(CcrOf(replica), isAssisted, 1, [orders, stock]);

        await Until.TrueAsync(() => Seen.Spans.Any(span => span.OperationName == "ccr.commit"), "it is traced");
        Assert.Equal("database", Seen.Spans.Last(span => span.OperationName == "ccr.commit").GetTagItem("ccr.decider"));
        await AssertEndedAsync(1, isThere: true, orders, stock);
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(true, true)]
    public async Task A_replica_that_starts_without_its_store_commits_and_founds_no_second_one(
        bool isMariaDb, bool isNamed)
    {
        Db logs = await DatabaseAsync("logs");
        Db orders = await DatabaseAsync("orders", isMariaDb), stock = await DatabaseAsync("stock");
        logs.Gate.Shut();
        IHost replica = await StartReplicaAsync(
            isNamed ? SettingsOf(logs, orders, stock) : DefaultsOf(logs, orders, stock));

        Assert.Equal("database", await WriteAsync(CcrOf(replica), 1, orders, stock));
        Assert.Equal("database", await WriteAsync(CcrOf(replica), 2, stock, orders));

        await AssertEndedAsync(1, isThere: true, orders, stock);
        await AssertEndedAsync(2, isThere: true, orders, stock);
        logs.Gate.Open();
        await BecomesAsync(replica, HealthStatus.Healthy);
        Assert.Equal(["the database logs"], Stores);
        Assert.Equal("", await stock.AskAsync("SELECT to_regclass('ccr.slots')::text"));
        await using AtomicAction next = await CcrOf(replica).BeginAsync();
        Assert.Equal("shop-r1", next.Manager.Node.Value);
    }

    [Fact]
    public async Task Without_the_store_a_transaction_that_needs_the_log_is_rolled_back_at_once()
    {
        Db logs = await DatabaseAsync("logs");
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock");
        logs.Gate.Shut();
        CcrRuntime ccr = CcrOf(await StartReplicaAsync(SettingsOf(logs, orders, stock)));
        await WriteAsync(ccr, 1, orders, stock);

        await using (AtomicAction call = await ccr.BeginAsync())
        {
            await Assert.ThrowsAsync<CcrManagerLostException>(() => call.TransOpenSubAsync("payments"));
        }

        await Assert.ThrowsAsync<CcrManagerLostException>(() => SellAsync(ccr, isAssisted: true, 2, [orders, stock]));

        // The row is denied after the other branch was prepared. The log must not step in, although it is back.
        await using AtomicAction denied = await ccr.BeginAsync();
        await ExecuteAsync(
            await denied.OpenAsync(ccr.Database("orders")), "INSERT INTO t VALUES (2); SET TRANSACTION READ ONLY");
        await InsertAsync(await denied.OpenAsync(ccr.Database("stock")), 2);
        logs.Gate.Open();
        await Until.TrueAsync(() => ccr.Parts.Manager!.WhyUnavailable is null, "it has a slot", 60_000);
        Assert.True((await Assert.ThrowsAsync<CcrRolledBackException>(() => denied.CommitAsync())).IsTransient);
        await AssertEndedAsync(2, isThere: false, orders, stock);
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task A_running_replica_commits_through_an_outage_of_its_store()
    {
        Db logs = await DatabaseAsync("logs"), tenant = await DatabaseAsync("tenant");
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock");
        IHost replica = await StartReplicaAsync(DefaultsOf(logs, orders, stock));
        CcrRuntime ccr = CcrOf(replica);
        await WriteAsync(ccr, 0, orders, stock);
        await using AtomicAction early = await ccr.BeginAsync();
        await InsertAsync(await early.OpenAsync(ccr.Database("orders")), 1);

        logs.Gate.Shut();
        await WriteAsync(ccr, 2, orders, stock);
        await Until.TrueAsync(() => ccr.Parts.Manager!.Runner.Ask(owner => owner.HasOutage), "it is down", 60_000);

        await InsertAsync(await early.OpenAsync(ccr.Database("stock")), 1);
        await early.CommitAsync();
        await WriteAsync(ccr, 3, orders, stock);
        await SellAsync(ccr, isAssisted: true, 4, [orders, stock]);
        XaDatabase added = XaDatabase.PostgreSql("tenant", tenant.Text);
        await using (added.Source)
        {
            using TransactionScope scope = Scope();
            await InsertAsync(await ccr.OpenAsync("orders"), 5);
            await InsertAsync(await added.OpenAsync(), 5);
            scope.Complete();
        }

        foreach (int row in Enumerable.Range(1, 4))
        {
            await AssertEndedAsync(row, isThere: true, orders, stock);
        }

        await AssertEndedAsync(5, isThere: true, orders, tenant);
        await IsUnhealthyAsync(replica, SlotReasonKind.DatabaseDown);
        logs.Gate.Open();
        await BecomesAsync(replica, HealthStatus.Healthy);
        await WriteAsync(ccr, 6, logs, orders);
    }

    [Theory]
    [Trait("Category", "Long")]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_replica_settles_its_own_lost_responses_without_the_store(bool isMariaDb)
    {
        Db logs = await DatabaseAsync("logs");
        Db orders = await DatabaseAsync("orders", isMariaDb), stock = await DatabaseAsync("stock");
        logs.Gate.Shut();
        CcrRuntime ccr = CcrOf(await StartReplicaAsync(SettingsOf(logs, orders, stock)));

        Task lost = orders.Gate.LoseAnswerAsync(orders.Deciding);
        await WriteAsync(ccr, 1, orders, stock);
        await lost;
        orders.Gate.Open();
        Task swallowed = stock.Gate.SwallowAsync(stock.SecondPhase);
        Task second = SellAsync(ccr, isAssisted: false, 2, [orders, stock]);
        await swallowed;
        stock.Gate.Shut();
        await second;
        stock.Gate.Open();

        await RecoveredAsync(stock);
        await AssertEndedAsync(1, isThere: true, orders, stock);
        await AssertEndedAsync(2, isThere: true, orders, stock);
    }
}
