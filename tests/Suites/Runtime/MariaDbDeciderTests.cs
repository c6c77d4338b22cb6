using System.Data.Common;
using Ccr.Client;
using Ccr.Protocol.Names;
using Ccr.Resources.Xa;
using MySqlConnector;

namespace Ccr.Runtime.Tests;

/// <summary>In MariaDB too, the row of a decision is there if and only if its transaction is committed.</summary>
public sealed class MariaDbDeciderTests(Servers servers, ITestOutputHelper output)
    : HostingTest(servers, output), IAsyncLifetime
{
    private Db _orders = null!, _stock = null!;
    private CcrRuntime _ccr = null!;
    private AtomicAction _action = null!;
    private XaConnection _deciding = null!;
    private DbConnection _other = null!;

    private IDecisionStore Store => _ccr.Database("orders").Decider.Store;

    private Guid Key => AssistedName.For(_action.Manager, _action.Id);

    public async ValueTask InitializeAsync()
    {
        (_orders, _stock) = (await DatabaseAsync("orders", true), await DatabaseAsync("stock", true));
        _ccr = await StartAsync([_orders, _stock]);
        _other = await _ccr.Database("orders").Source.OpenConnectionAsync();
        await WarmUpAsync(_ccr, _orders, _stock);
        _action = await _ccr.BeginAsync();
        await InsertAsync(_deciding = await _action.OpenAsync(_ccr.Database("orders")), 1);
        await InsertAsync(await _action.OpenAsync(_ccr.Database("stock")), 1);
    }

    public async ValueTask DisposeAsync()
    {
        await _other.DisposeAsync();
        await _action.DisposeAsync();
        await _ccr.DisposeAsync();
        Dispose();
    }

    [Fact]
    public async Task A_lost_answer_is_found_in_the_table_even_after_USE()
    {
        await ExecuteAsync(_deciding, $"USE {_stock.Own}");
        Task lost = _orders.Gate.LoseAnswerAsync(_orders.Deciding);

        // The connection breaks at the first of several answers: the COMMIT may be carried out or not.
        CcrOutcome outcome = await _action.TransCloseAsync();

        await lost;
        await AssertEndedAsync(1, outcome.IsCommitted, _orders, _stock);
        Assert.Equal(outcome.IsCommitted, await Store.SettleAsync(_other, Key, default));
    }

    [Fact]
    public async Task A_decision_outlives_a_kill_of_the_server()
    {
        await _action.CommitAsync();
        await MariaDb.KillAsync();
        await MariaDb.StartAsync();

        await using DbConnection again = await _ccr.Database("orders").Source.OpenConnectionAsync();
        Assert.True(await Store.SettleAsync(again, Key, default));
        Assert.Equal(_ccr.Database("orders").Decider.KnownId, await Store.IdentityAsync(again, "orders", default));
    }

    [Fact]
    public async Task A_fence_keeps_the_decision_out()
    {
        Assert.False(await Store.SettleAsync(_other, Key, default));
        Assert.True((await AssertRolledBackAsync()).IsTransient);
    }

    [Fact]
    public async Task A_fence_waits_for_a_decision_that_is_under_way()
    {
        await using DbConnection writer = await _ccr.Database("orders").Source.OpenConnectionAsync();
        await ExecuteAsync(writer, $"BEGIN; INSERT INTO ccr_decisions VALUES ('{Key}', true, now(), 0)");
        await Assert.ThrowsAsync<MySqlException>(() => Store.SettleAsync(_other, Key, default));
        await ExecuteAsync(writer, "COMMIT");
        Assert.True(await Store.SettleAsync(_other, Key, default));
    }

    [Fact]
    public async Task A_transaction_that_was_ended_behind_our_back_decides_nothing()
    {
        await ((MySqlConnection)_deciding.Inner).ResetConnectionAsync();
        await AssertRolledBackAsync();
    }

    [Fact]
    public async Task The_victim_of_a_deadlock_decides_nothing()
    {
        await _orders.AskAsync("CREATE TABLE k (id int PRIMARY KEY)");
        await ExecuteAsync(_deciding, "INSERT INTO k VALUES (0)");
        // The smaller transaction is the victim.
        await ExecuteAsync(_other, $"BEGIN; INSERT INTO k VALUES ({string.Join("),(", Enumerable.Range(1, 99))})");
        Task waiting = ExecuteAsync(_other, "INSERT INTO k VALUES (0); ROLLBACK");
        await Assert.ThrowsAsync<MySqlException>(() => ExecuteAsync(_deciding, "INSERT INTO k VALUES (1)"));
        await waiting;

        await AssertRolledBackAsync();
    }

    [Fact]
    public async Task A_dropped_table_leaves_the_decision_to_the_log_and_is_made_again()
    {
        await _orders.AskAsync("DROP TABLE ccr_decisions");
        await _action.CommitAsync();
        await AssertEndedAsync(1, isThere: true, _orders, _stock);
        await WarmUpAsync(_ccr, _orders, _stock);
    }

    [Fact]
    public async Task A_sweep_deletes_only_old_rows_of_its_log_that_nothing_waits_for()
    {
        Guid[] keys = [.. Enumerable.Range(0, 5).Select(i => AssistedName.For(
            _action.Manager, new AtomicActionId(_action.Id.Owner, Suffix.OfCounter(9, (ulong)i))))];
        await _orders.AskAsync($"""
            DELETE FROM ccr_decisions;
            INSERT INTO ccr_decisions VALUES ('{keys[0]}', true, '2020-01-01', 0),
                ('{keys[1]}', false, '2020-01-01', 0), ('{keys[2]}', true, '2020-01-01', 1),
                ('{keys[3]}', true, UTC_TIMESTAMP(6), 1), ('{Guid.NewGuid()}', true, '2020-01-01', 1)
            """);
        string clock = (await Store.ClockAsync(_other, default))!;
        await Until.TrueAsync(
            async () => await _orders.AskAsync("SHOW GLOBAL STATUS WHERE Variable_name = 'Uptime' AND Value > 0") != "",
            "the server is a second old");
        await _orders.AskAsync(
            $"INSERT INTO ccr_decisions VALUES ('{keys[4]}', false, '{clock}' - INTERVAL 121 SECOND, 1)");

        ulong log = AssistedName.HashOf(_action.Manager.Log);
        Assert.Equal(2, await Store.SweepAsync(_other, log, clock, [keys[2]], "", default));
        Assert.Equal("4 4", await _orders.AskAsync("SELECT CONCAT(count(*), ' ', sum(asked)) FROM ccr_decisions"));
    }

    private async Task<CcrRolledBackException> AssertRolledBackAsync()
    {
        CcrRolledBackException refused = await Assert.ThrowsAsync<CcrRolledBackException>(() => _action.CommitAsync());
        await AssertEndedAsync(1, isThere: false, _orders, _stock);
        Assert.False(await Store.SettleAsync(_other, Key, default));
        return refused;
    }
}
