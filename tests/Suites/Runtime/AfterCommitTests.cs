using System.Collections.Concurrent;
using System.Transactions;
using Ccr.Client;
using Npgsql;

namespace Ccr.Runtime.Tests;

/// <summary>A callback runs when the data is visible in every database, and never after another outcome.</summary>
[Trait("Category", "Integration")]
public sealed class AfterCommitTests(Servers servers, ITestOutputHelper output) : TwoDatabasesTest(servers, output)
{
    private readonly ConcurrentQueue<string> _called = [];

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_scope_returns_after_its_callbacks_have_seen_the_data(bool isAssisted)
    {
        Db[] both = [await DatabaseAsync("orders"), await DatabaseAsync("stock")];
        await using CcrRuntime ccr = await StartAsync(both);

        await OrderAsync(ccr, isAssisted, 1, both); // the manager decides
        await DecidesAsync(ccr, isAssisted, both);
        await OrderAsync(ccr, isAssisted, 2, both);
        await OrderAsync(ccr, isAssisted, 3, both, completes: false);
        await Assert.ThrowsAsync<TransactionAbortedException>(
            () => OrderAsync(ccr, isAssisted, 4, both, before: "CREATE TEMP TABLE x (); ")); // cannot be prepared
        await OrderAsync(ccr, isAssisted, 5, both[..1]);
        await OrderAsync(ccr, isAssisted: false, 6, []);

        Assert.Equal(["1 visible", "2 visible", "5 visible", "6 visible"], _called);
        Assert.Empty(Seen.Values(1631, "Why"));
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    public async Task A_callback_waits_for_a_branch_that_recovery_commits(bool isAssisted, bool isMariaDb)
    {
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock", isMariaDb);
        await using CcrRuntime ccr = await StartAsync([orders, stock]);
        Task held = stock.Gate.SwallowAsync(stock.SecondPhase);
        Task order = OrderAsync(ccr, isAssisted, 1, [orders, stock]);
        await held;
        stock.Gate.Shut();
        await order;
        Assert.True(await stock.HasPreparedAsync());
        Assert.Empty(_called);

        stock.Gate.Open();

        await Until.TrueAsync(() => !_called.IsEmpty, "the callback runs", 90_000);
        Assert.Equal(["1 visible"], _called);
    }

    [Fact]
    public async Task An_unknown_outcome_runs_no_callback()
    {
        Db stock = await DatabaseAsync("stock", isMariaDb: true);
        await using CcrRuntime ccr = await StartAsync([stock]);
        Task lost = stock.Gate.LoseAnswerAsync("ONE PHASE");

        await Assert.ThrowsAsync<TransactionInDoubtException>(() => OrderAsync(ccr, false, 1, [stock]));

        await lost;
        await Until.TrueAsync(() => Seen.Values(1631, "Why").Length == 1, "the skip is logged");
        Assert.Empty(_called);
    }

    [Fact]
    public async Task RunAsync_runs_only_the_callbacks_of_the_attempt_that_commits()
    {
        Db[] both = [await DatabaseAsync("orders"), await DatabaseAsync("stock")];
        await using CcrRuntime ccr = await StartAsync(both);
        int attempt = 0;

        await ccr.RunAsync(async cancel =>
        {
            Observe(ccr, ++attempt, both);
            await InsertAsync(await ccr.OpenAsync("orders", cancel), attempt);
            await InsertAsync(await ccr.OpenAsync("stock", cancel), attempt);
            if (attempt < 3)
            {
                await ExecuteAsync(await ccr.OpenAsync("stock", cancel), "DO $$BEGIN RAISE SQLSTATE '40001'; END$$");
            }
        });
        await ccr.RunAsync(async cancel =>
        {
            Observe(ccr, 4, both[..1]);
            await using NpgsqlConnection own = new(both[0].Text); // it commits without Ccr
            await own.OpenAsync(cancel);
            await InsertAsync(own, 4);
        });

        Assert.Equal(["3 visible", "4 visible"], _called);
    }

    [Fact]
    public async Task A_callback_that_throws_is_logged_and_changes_nothing()
    {
        Db[] both = [await DatabaseAsync("orders"), await DatabaseAsync("stock")];
        await using CcrRuntime ccr = await StartAsync(both);
        await using AtomicAction action = await ccr.BeginAsync();
        using (CcrAmbient.Enter(action))
        {
            action.AfterCommit(() => throw new IOException("The broker is down."));
            ccr.AfterCommit(() => _called.Enqueue("second"));
            Observe(ccr, 1, both);
            await InsertAsync(await ccr.OpenAsync("orders"), 1);
            await InsertAsync(await ccr.OpenAsync("stock"), 1);
            await action.CommitAsync();
        }

        Assert.Equal(["second", "1 visible"], _called);
        Assert.Equal([action.Id.ToString()], Seen.Values(1630, "Action"));
        Assert.Single(Seen.Lines("The broker is down."));
        Assert.Throws<InvalidOperationException>(() => action.AfterCommit(() => _called.Clear()));
        Assert.Throws<InvalidOperationException>(() => ccr.AfterCommit(() => _called.Clear()));
    }

    private void Observe(CcrRuntime ccr, int row, Db[] databases) => ccr.AfterCommit(async () =>
    {
        bool isOutside = Transaction.Current is null && CcrAmbient.Action is null;
        bool[] has = await Task.WhenAll(databases.Select(one => one.HasAsync(row)));
        _called.Enqueue($"{row} {(!isOutside ? "in a transaction" : has.Contains(false) ? "missing" : "visible")}");
    });

    private Task OrderAsync(
        CcrRuntime ccr, bool isAssisted, int row, Db[] databases, bool completes = true, string before = "") =>
        Task.Run(async () =>
        {
            using TransactionScope scope = Scope();
            Observe(ccr, row, databases);
            await SellAsync(ccr, isAssisted, row, databases, before);
            if (completes)
            {
                scope.Complete();
            }
        });
}
