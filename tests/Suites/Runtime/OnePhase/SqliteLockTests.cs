using System.Globalization;
using System.Transactions;
using Ccr.Resources.Xa;
using Microsoft.Data.Sqlite;
using Microsoft.EntityFrameworkCore;

namespace Ccr.Runtime.Tests;

/// <summary>What SQLite's locks prove, and how waits for them end.</summary>
[Trait("Category", "Integration")]
public sealed class SqliteLockTests(Servers servers, ITestOutputHelper output) : OnePhaseTest(servers, output)
{
    [Theory]
    [InlineData("INSERT OR ROLLBACK INTO t VALUES (0)", true)]
    [InlineData("INSERT OR ROLLBACK INTO t VALUES (0)", false)]
    [InlineData($"{Hidden}ROLLBACK; BEGIN", true)]
    public async Task A_branch_that_has_lost_the_write_lock_proves_nothing_about_another_replica(
        string sql, bool commits)
    {
        Ask(Cart, "PRAGMA journal_mode = WAL");
        CcrRuntime ccr = await StartWithCartAsync([await DatabaseAsync("orders")]);
        await SaveAsync(ccr, 0, "cart", "orders");
        OutcomeTable table = ccr.Database("cart").Outcomes!;
        ulong number = ulong.Parse(
            Ask(Cart, "SELECT id FROM ccr_deciders")!, NumberStyles.HexNumber, CultureInfo.InvariantCulture);
        Guid action = Guid.NewGuid();
        using TransactionScope scope = Scope();
        XaConnection cart = await ccr.OpenAsync("cart");
        Assert.False(await table.SettleAsync(Guid.NewGuid(), number, default)); // the holder of the lock is the proof

        await Record.ExceptionAsync(() => ExecuteAsync(cart, sql));
        await using SqliteConnection replica = new($"{Cart};Pooling=false");
        await replica.OpenAsync();
        await replica.ExecuteAsync($"BEGIN IMMEDIATE; {table.DecisionOf(action, number)}");
        Task<bool?> settled = table.SettleAsync(action, number, default);
        await Task.Delay(TimeSpan.FromMilliseconds(300)); // the other replica is paused
        await replica.ExecuteAsync(commits ? "COMMIT" : "ROLLBACK");

        Assert.Equal(commits, await settled);
        Assert.Equal(commits ? "1" : "0", Ask(Cart, $"SELECT is_commit FROM ccr_outcomes WHERE id = '{action:N}'"));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_reader_that_blocks_the_commit_which_it_waits_for_is_the_victim(bool isMariaDb)
    {
        Db orders = await DatabaseAsync("orders", isMariaDb);
        CcrRuntime ccr = await StartWithCartAsync([orders]);
        await SaveAsync(ccr, 0, "cart", "orders");
        TaskCompletionSource hasRead = new(TaskCreationOptions.RunContinuationsAsynchronously), hasWritten = new();
        int reads = 0;

        await Task.WhenAll(
            Task.Run(() => ccr.RunAsync(async cancel =>
            {
                await (await ccr.OpenAsync("cart", BranchMode.ReadOnly, cancel)).QueryAsync("SELECT * FROM t");
                _ = ++reads == 1 && hasRead.TrySetResult();
                await hasWritten.Task;
                await ExecuteAsync(await ccr.OpenAsync("orders", cancel), "UPDATE t SET id = id + 1");
            })),
            Task.Run(() => ccr.RunAsync(async cancel =>
            {
                await hasRead.Task;
                await InsertAsync(await ccr.OpenAsync("cart", cancel), 1);
                await ExecuteAsync(await ccr.OpenAsync("orders", cancel), "UPDATE t SET id = id + 1");
                hasWritten.SetResult();
            }))).WaitAsync(TimeSpan.FromSeconds(20));

        Assert.Equal((2, "0,1"), (reads, RowsOf(Cart)));
        await AssertEndedAsync(2, isThere: true, orders);
    }

    [Theory]
    [InlineData(BranchMode.ReadWrite)]
    [InlineData(BranchMode.ReadOnly)]
    public async Task A_wait_for_another_process_blocks_no_thread_and_can_be_cancelled(BranchMode mode)
    {
        CcrRuntime ccr = await StartWithCartAsync([]);
        await SaveAsync(ccr, 0, "cart");
        await using SqliteConnection other = new($"{Cart};Pooling=false");
        await other.OpenAsync();
        await other.ExecuteAsync("BEGIN EXCLUSIVE");
        using CancellationTokenSource caller = new(TimeSpan.FromMilliseconds(300));

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => ccr.RunAsync(ReadAsync, caller.Token));
        Task waiting = ccr.RunAsync(ReadAsync);
        await other.ExecuteAsync("ROLLBACK");
        await waiting;

        async Task ReadAsync(CancellationToken cancel) => await (await ccr.OpenAsync("cart", mode, cancel))
            .ExecuteAsync(new CommandDefinition("SELECT * FROM t", cancellationToken: cancel));
    }

    [Fact]
    public async Task A_wait_for_the_write_lock_ends_with_the_drivers_error_at_its_timeout()
    {
        await using CcrRuntime ccr =
            await StartAsync([], setup => setup.AddSqlite("cart", $"{Cart};Default Timeout=1"));
        await using SqliteConnection other = new($"{Cart};Pooling=false");
        await other.OpenAsync();
        await other.ExecuteAsync("BEGIN IMMEDIATE");

        Assert.Equal(5, (await Assert.ThrowsAsync<SqliteException>(() => SaveAsync(ccr, 1, "cart"))).SqliteErrorCode);
        await other.ExecuteAsync("ROLLBACK");
        await SaveAsync(ccr, 2, "cart");

        Assert.Equal("2", RowsOf(Cart));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_retry_does_not_insert_the_keys_that_the_failed_attempt_was_given(bool isContextOutside)
    {
        Db orders = await DatabaseAsync("orders");
        Ask(Cart, """
            CREATE TABLE Basket (Id INTEGER PRIMARY KEY AUTOINCREMENT);
            CREATE TABLE Line (Id INTEGER PRIMARY KEY AUTOINCREMENT, BasketId int REFERENCES Basket)
            """);
        CcrRuntime ccr = await StartWithCartAsync([orders]);
        DbContextOptions options = new DbContextOptionsBuilder().UseSqlite().UseCcr(ccr.Database("cart")).Options;
        await using Shop outside = new(options);
        Basket basket = new() { Lines = [new Line()] };
        int attempts = 0;

        await ccr.RunAsync(async cancel =>
        {
            Ask(Cart, ++attempts == 2 ? "INSERT INTO Basket VALUES (1); INSERT INTO Line VALUES (1, 1)" : "SELECT 1");
            await using Shop inside = new(options);
            Shop shop = isContextOutside ? outside : inside;
            shop.Add(basket);
            await shop.SaveChangesAsync(cancel);
            await ExecuteAsync(
                ccr.Open("orders"), attempts == 1 ? "DO $$ BEGIN RAISE SQLSTATE '40001'; END $$" : "SELECT 1");
        });

        Assert.Equal((2, 2, 2), (basket.Id, basket.Lines[0].Id, basket.Lines[0].BasketId));
    }

    [Fact]
    public async Task The_lock_of_a_file_that_was_replaced_proves_nothing()
    {
        Db orders = await DatabaseAsync("orders");
        CcrRuntime ccr = await StartWithCartAsync([orders]);
        using TransactionScope scope = Scope();
        await ccr.OpenAsync("cart");
        LocalSession writer = ccr.Database("cart").Outcomes!.Writer!.Local!;
        Assert.True(writer.HoldsWriteLock());

        CreateFile("restored");
        File.Move($"{Folder}/restored.db", $"{Folder}/cart.db", overwrite: true);

        Assert.False(writer.HoldsWriteLock());
    }

    private sealed class Basket
    {
        public int Id { get; set; }

        public List<Line> Lines { get; set; } = [];
    }

    private sealed class Line
    {
        public int Id { get; set; }

        public int BasketId { get; set; }
    }

    private sealed class Shop(DbContextOptions options) : DbContext(options)
    {
        protected override void OnModelCreating(ModelBuilder modelBuilder) => modelBuilder.Entity<Basket>();
    }
}
