using Ccr.CcrManager;
using Ccr.Client;
using Ccr.Resources.Xa;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;

namespace Ccr.Runtime.Tests;

/// <summary>Replicas are killed, paused and cut off, and others finish their transactions.</summary>
[Trait("Category", "Long")]
public sealed class TakeoverTests(Servers servers, ITestOutputHelper output) : ReplicaTest(servers, output)
{
    private readonly PostgreSqlCluster _cluster = servers.PostgreSql;

    [Theory]
    [InlineData("managed", false, true)]
    [InlineData("managed", true, false)]
    [InlineData("assisted", false, true)]
    [Trait("Servers", "All")]
    public async Task A_killed_replica_is_recovered_as_its_log_says(string mode, bool isMariaDb, bool isDecided)
    {
        Db orders = await DatabaseAsync("orders", isMariaDb), stock = await DatabaseAsync("stock");
        string[] settings = [.. SettingsOf(orders, stock), InLog];
        await using Worker killed = await StartProcessAsync(settings, mode, isDecided ? AfterDecision : BeforeDecision);
        IHost[] others = await Task.WhenAll(StartReplicaAsync(settings), StartReplicaAsync(settings));

        killed.Write(1, orders, stock);
        await killed.ExitCodeAsync();

        await TimedAsync("The locks are free", RecoveredAsync(orders, stock));
        await AssertEndedAsync(1, isDecided, orders, stock);
        await Until.TrueAsync(() => Adopted.Contains("shop-r1"), "the takeover is logged");
        Assert.Single(Adopted, "shop-r1");
        await Task.WhenAll(others.Select(other => BecomesAsync(other, HealthStatus.Healthy)));
    }

    [Theory]
    [InlineData("managed")]
    [InlineData("assisted")]
    public async Task A_killed_replica_is_recovered_as_the_deciding_database_says(string mode)
    {
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock");
        using TcpProxy gate = new(stock.Gate.Port);
        await using Worker killed = await StartProcessAsync(SettingsOf(orders, stock with { Gate = gate }), mode);
        await StartReplicaAsync(SettingsOf(orders, stock));
        await killed.WarmUpAsync(orders, stock);
        await RecoveredAsync(orders, stock); // stock drivers commit after the scope has ended
        Task secondPhase = gate.SwallowAsync(stock.SecondPhase);
        killed.Write(1, orders, stock);
        await secondPhase;

        await killed.KillAsync();

        await TimedAsync("The locks are free", RecoveredAsync(orders, stock));
        await AssertEndedAsync(1, isThere: true, orders, stock);
    }

    [Theory]
    [InlineData("mariadb", true)]
    [InlineData("pgbouncer", false)]
    public async Task A_paused_replica_is_fenced_learns_the_outcome_and_goes_on(string kind, bool isDecided)
    {
        Db orders = await DatabaseAsync("orders", kind == "mariadb"), stock = await DatabaseAsync("stock");
        await using PgBouncer? pooler = kind == "pgbouncer" ? await PgBouncer.StartAsync(_cluster) : null;
        string[] settings =
        [
            .. SettingsOf(orders, stock), InLog,
            .. new[] { orders, stock }.Where(_ => pooler is not null)
                .Select(one => $"ConnectionStrings:{one.Name}={pooler!.ConnectionString($"Database={one.Own}")}"),
        ];
        await using Worker paused =
            await StartProcessAsync(settings, failpoint: isDecided ? AfterDecision : BeforeDecision, pauses: true);
        paused.Write(1, orders, stock);
        await PreparedAsync(orders, stock);

        Task<IHost> other = StartReplicaAsync(settings);
        await TimedAsync("The locks are free", RecoveredAsync(orders, stock));
        await paused.SignalAsync("CONT");

        Assert.Equal(isDecided ? "manager" : "transient", await paused.AnswerAsync());
        await GoesOnAsync(paused, 2, orders, stock);
        await RecoveredAsync(orders, stock);
        await AssertEndedAsync(1, isDecided, orders, stock);
        await AssertEndedAsync(2, isThere: true, orders, stock);
        await BecomesAsync(await other, HealthStatus.Healthy);
        await (await other).StopAsync();
    }

    [Fact]
    [Trait("Servers", "All")]
    public async Task The_open_transactions_of_a_paused_replica_are_ended_and_no_others()
    {
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock", isMariaDb: true);
        Db logs = await DatabaseAsync("logs");
        await orders.AskAsync("ALTER TABLE t ADD PRIMARY KEY (id)");
        await stock.AskAsync("ALTER TABLE t ADD PRIMARY KEY (id)");
        await using Worker paused = await StartProcessAsync(SettingsOf(orders, stock), "holds");
        await using Worker namesake = await StartProcessAsync(SettingsOf(logs, orders, stock), "holds");
        IHost other = await StartReplicaAsync(SettingsOf(orders, stock));
        paused.Write(1, orders, stock);
        namesake.Write(2, orders, stock);
        Assert.Equal(("holding", "holding"), (await paused.AnswerAsync(), await namesake.AnswerAsync()));

        await paused.SignalAsync("STOP");

        await TimedAsync("The locks are free", WriteAsync(CcrOf(other), 1, orders, stock));
        await paused.SignalAsync("CONT");
        paused.Write(0);
        namesake.Write(0);
        Assert.Equal(("transient", "database"), (await paused.AnswerAsync(), await namesake.AnswerAsync()));
        await AssertEndedAsync(2, isThere: true, orders, stock);
    }

    [Fact]
    public async Task A_replica_that_is_cut_off_from_the_store_is_fenced_and_comes_back()
    {
        Db logs = await DatabaseAsync("logs");
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock");
        using TcpProxy gate = new(logs.Gate.Port);
        IHost cut = await StartReplicaAsync(
            [.. SettingsOf(logs with { Gate = gate }, orders, stock), InLog, "Ccr:RecoveryTimeoutMs=-1"]);
        await WriteAsync(CcrOf(cut), 0, orders, stock);
        await using AtomicAction action = await CcrOf(cut).BeginAsync();
        await InsertAsync(await action.OpenAsync(CcrOf(cut).Database(orders.Name)), 1);
        await InsertAsync(await action.OpenAsync(CcrOf(cut).Database(stock.Name)), 1);
        Task silence = gate.SwallowAsync("ccr.slots", StoreTest.PreparedWrite);
        Task waiting = action.CommitAsync();
        await silence;
        await PreparedAsync(orders, stock);

        await StartReplicaAsync([.. SettingsOf(logs, orders, stock), InLog]);
        await TimedAsync("The locks are free", RecoveredAsync(orders, stock));

        await IsUnhealthyAsync(cut, SlotReasonKind.DatabaseDown);
        Assert.False(waiting.IsCompleted);
        gate.Open();
        CcrException undone = await Assert.ThrowsAsync<CcrRolledBackException>(() => waiting.WaitAsync(Wait.Limit));
        Assert.True(undone.IsTransient);
        await BecomesAsync(cut, HealthStatus.Healthy);
        await WriteAsync(CcrOf(cut), 2, orders, stock);
        await AssertEndedAsync(1, isThere: false, orders, stock);
        await AssertEndedAsync(2, isThere: true, orders, stock);
    }

    [Fact]
    public async Task A_late_branch_of_a_free_slot_is_found_by_a_scan()
    {
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock");
        string[] settings = [.. SettingsOf(orders, stock), InLog];
        IHost first = await StartReplicaAsync(settings);
        await using Worker killed = await StartProcessAsync(settings, failpoint: BeforeDecision);
        await first.StopAsync();
        killed.Write(1, orders, stock);
        await killed.ExitCodeAsync();
        await orders.AskAsync("UPDATE ccr.slots SET status = 'free'"); // as if its branches had come after that

        await StartReplicaAsync(settings);

        await RecoveredAsync(orders, stock);
        await AssertEndedAsync(1, isThere: false, orders, stock);
        await Until.TrueAsync(() => Adopted.Contains("shop-r2"), "the takeover is logged");
    }

    [Fact]
    [Needs("etcd etcdctl")]
    public async Task In_etcd_too_any_replica_finds_a_late_branch_of_a_free_slot()
    {
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock");
        using Demo.LocalEtcd etcd = new(1);
        await etcd.StartAsync();
        string[] settings = [.. DefaultsOf(orders, stock), InLog, $"Etcd={etcd.Urls}"];
        Task<CcrRuntime> JoinAsync() => CcrRuntime.StartAsync(
            ccr => ccr.UseConfiguration(Configuration(settings)).UseLoggerFactory(Seen).UseCluster(etcd.Urls));
        await using CcrRuntime first = await JoinAsync();
        await using Worker killed = await StartProcessAsync(settings, failpoint: BeforeDecision);
        await first.DisposeAsync();
        killed.Write(1, orders, stock);
        await killed.ExitCodeAsync();
        await PreparedAsync(orders, stock);
        etcd.Ctl("put", "/ccr/default/lease/shop-r2", "free"); // as if its branches had come after that

        await using CcrRuntime next = await JoinAsync();

        await RecoveredAsync(orders, stock);
        await AssertEndedAsync(1, isThere: false, orders, stock);
    }

    /// <summary>Under load one replica is paused and wakes up, and another one is killed.</summary>
    [Theory]
    [InlineData(false, true)]
    [InlineData(true, false)]
    public async Task Under_load_no_transaction_is_split_or_lost(bool isMariaDb, bool databasesDecide)
    {
        Db orders = await DatabaseAsync("orders", isMariaDb), stock = await DatabaseAsync("stock");
        string[] settings = [.. SettingsOf(orders, stock), $"Ccr:DatabasesDecide={databasesDecide}"];
        Ledger ledger = new(orders, stock);
        await using Worker paused = await StartProcessAsync(settings, "load");
        await using Worker killed = await StartProcessAsync(settings, "load");
        await StartReplicaAsync(settings);
        await Task.WhenAll(ledger.StartAsync(paused), ledger.StartAsync(killed));

        await paused.SignalAsync("STOP");
        await killed.KillAsync();
        await Until.TrueAsync(() => Adopted.Contains("shop-r1"), "the paused one is taken over", 60_000);
        await paused.SignalAsync("CONT");
        await ledger.CommitsAsync(paused, 100);
        await paused.KillAsync();

        await ledger.AssertWholeAsync();
    }

    [Fact]
    public async Task During_a_long_snapshot_no_transaction_is_split_or_lost()
    {
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock");
        string[] settings = [.. SettingsOf(orders, stock), InLog];
        Ledger ledger = new(orders, stock);
        await using Worker paused = await StartProcessAsync(settings, "load");
        await using Worker killed = await StartProcessAsync(settings, "load");
        await StartReplicaAsync(settings);
        await using IAsyncDisposable report = await OldSnapshotTests.HoldSnapshotAsync(orders);
        await Task.WhenAll(ledger.StartAsync(paused), ledger.StartAsync(killed));
        await Until.TrueAsync(
            async () => await orders.AskAsync("SELECT count(DISTINCT node) FROM ccr.log WHERE batch = ''") == "2",
            "both have reserved batches", 60_000);

        await paused.SignalAsync("STOP");
        await killed.KillAsync();
        await Until.TrueAsync(() => Adopted.Contains("shop-r1"), "the paused one is taken over", 60_000);
        await paused.SignalAsync("CONT");
        await ledger.CommitsAsync(paused, 100);
        await paused.KillAsync();

        await ledger.AssertWholeAsync();
    }
}
