using System.Data.Common;
using Ccr.Client;
using Ccr.Databases.Testing;
using Ccr.Resources.Xa;

namespace Ccr.Runtime.Tests;

/// <summary>An advisory lock lasts until all databases have committed, and no longer.</summary>
[Trait("Category", "Long")]
public sealed class LockOrderTests(Servers servers, ITestOutputHelper output) : HostingTest(servers, output)
{
    private const string Lock = "SELECT pg_advisory_xact_lock(7)", Write = "; INSERT INTO t VALUES (1)";

    /// <summary>The time in which a commit that does not wait would have ended the lock.</summary>
    private static readonly TimeSpan Moment = TimeSpan.FromMilliseconds(300);

    [Theory]
    [InlineData("decides", Lock + Write)]
    [InlineData("decides", Lock)]
    [InlineData("decides", "SELECT lock_seat(7)" + Write)]
    [InlineData("decides", "SELECT pg_advisory_lock(7)", "SELECT pg_advisory_unlock(7)")]
    [InlineData("decides", "SELECT pg_advisory_lock_shared(7)")]
    [InlineData("lent", Lock)]
    [InlineData("second", Lock + Write)]
    [InlineData("second", Lock)]
    [InlineData("second", "SELECT pg_advisory_lock(7)", "SELECT pg_advisory_unlock(7)", "SELECT pg_advisory_lock(7)")]
    [InlineData("log", Lock)]
    public async Task The_lock_outlasts_a_late_commit(string way, params string[] statements)
    {
        Db first = await DatabaseAsync("first"), orders = await OrdersAsync(), stock = await DatabaseAsync("stock");
        await using CcrRuntime ccr =
            await StartAsync([first, orders, stock], way == "log" ? more => more.DecideInLog() : null);
        if (way != "log")
        {
            await WarmUpAsync(ccr, way == "second" ? first : orders, stock);
        }

        Task isLate = stock.Gate.SwallowAsync(stock.SecondPhase);

        Task sale = ccr.RunAsync(async cancel =>
        {
            if (way == "second")
            {
                await InsertAsync(await ccr.OpenAsync("first", cancel), 1);
            }

            await using DbConnection locker =
                way == "lent" ? ccr.OpenNpgsql("orders") : await ccr.OpenAsync("orders", cancel);
            foreach (string sql in statements)
            {
                await ExecuteAsync(locker, sql);
            }

            await InsertAsync(await ccr.OpenAsync("stock", cancel), 1);
        });
        await isLate.WaitAsync(Wait.Limit);
        await Task.Delay(Moment);

        Assert.False(await IsFreeAsync(orders));
        stock.Gate.Open();
        stock.Gate.Disconnect();
        await sale;
        await Until.TrueAsync(async () => await IsFreeAsync(orders) && await stock.HasAsync(1), "the lock is free");
    }

    [Fact]
    public async Task The_deciding_database_keeps_the_lock_until_recovery_has_finished_the_other()
    {
        Db orders = await OrdersAsync(), stock = await DatabaseAsync("stock");
        await using CcrRuntime ccr = await StartAsync([orders, stock]);
        await WarmUpAsync(ccr, orders, stock);
        Task isLate = stock.Gate.SwallowAsync(stock.SecondPhase);

        Task sale = SellAsync(ccr, Lock);
        await isLate.WaitAsync(Wait.Limit);
        stock.Gate.Shut();
        await sale;

        Assert.False(await IsFreeAsync(orders));
        stock.Gate.Open();
        await Until.TrueAsync(() => IsFreeAsync(orders), "the lock is free");
        Assert.True(await stock.HasAsync(1));
    }

    [Theory]
    [InlineData(Lock + "; NOTIFY sold", true)]
    [InlineData("SELECT pg_advisory_lock(7)", true)]
    [InlineData(Lock + "; DROP TABLE ccr.decisions", true)]
    [InlineData(Lock + "; INSERT INTO once VALUES (1), (1)", false)]
    [InlineData("SELECT pg_advisory_lock(7); SELECT 1 / 0", false)]
    public async Task The_lock_is_free_when_the_transaction_returns(string sql, bool commits)
    {
        Db orders = await OrdersAsync(), stock = await DatabaseAsync("stock");
        await using CcrRuntime ccr = await StartAsync([orders, stock]);
        await WarmUpAsync(ccr, orders, stock);

        Exception? error = await Record.ExceptionAsync(() => SellAsync(ccr, sql));

        Assert.True(commits == error is null, $"{error}");
        Assert.True(await IsFreeAsync(orders));
        await AssertEndedAsync(1, commits, stock);
    }

    [Theory]
    [InlineData(Lock)]
    [InlineData("NOTIFY sold")]
    public async Task A_read_only_branch_cannot_wait_for_a_writer(string sql)
    {
        Db orders = await OrdersAsync(), stock = await DatabaseAsync("stock");
        await using CcrRuntime ccr = await StartAsync([orders, stock]);

        Exception error = await Assert.ThrowsAsync<CcrRolledBackException>(
            () => SellAsync(ccr, sql, BranchMode.ReadOnly));

        Assert.Contains("Open this database for writing", error.Message);
        await AssertEndedAsync(1, isThere: false, stock);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Behind_a_pooler_a_branch_with_a_lock_does_not_decide(bool isOnePhase)
    {
        await using PostgreSqlCluster cluster = await PostgreSqlCluster.StartNewAsync();
        await cluster.ExecuteAsync("CREATE TABLE t (id int)");
        await using PgBouncer pooler = await PgBouncer.StartAsync(cluster);
        Db stock = await DatabaseAsync("stock");
        await using CcrRuntime ccr = await StartAsync([stock], isOnePhase
            ? more => more.AddOnePhasePostgreSql("orders", pooler.ConnectionString())
            : more => more.AddPostgreSql("orders", pooler.ConnectionString()));
        await WarmUpAsync(ccr, stock with { Name = "orders" }, stock);

        Exception? error = await Record.ExceptionAsync(() => SellAsync(ccr, Lock + Write));

        Assert.True(isOnePhase ? error?.Message.Contains("without the pooler") : error is null, $"{error}");
        Assert.NotEqual("database", LastDecider());
        Assert.Equal("true", await cluster.ScalarAsync("SELECT pg_try_advisory_xact_lock(7)::text"));
        await AssertEndedAsync(1, isThere: !isOnePhase, stock);
    }

    private static Task SellAsync(CcrRuntime ccr, string sql, BranchMode mode = BranchMode.ReadWrite) =>
        ccr.RunAsync(async cancel =>
        {
            await ExecuteAsync(await ccr.OpenAsync("orders", mode, cancel), sql);
            await InsertAsync(await ccr.OpenAsync("stock", cancel), 1);
        });

    private static async Task<bool> IsFreeAsync(Db database) =>
        await database.AskAsync("SELECT pg_try_advisory_xact_lock(7)::text") == "true";

    private async Task<Db> OrdersAsync()
    {
        Db orders = await DatabaseAsync("orders");
        await orders.AskAsync("CREATE FUNCTION lock_seat(seat int) RETURNS void RETURN pg_advisory_xact_lock(seat); "
            + "CREATE TABLE once (id int UNIQUE INITIALLY DEFERRED)");
        return orders;
    }
}
