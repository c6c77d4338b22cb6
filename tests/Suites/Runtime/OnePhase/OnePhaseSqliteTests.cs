using System.Data.Common;
using System.Text.RegularExpressions;
using System.Transactions;
using Ccr.Resources.Xa;
using Dapper;
using Microsoft.Data.Sqlite;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Diagnostics;

namespace Ccr.Runtime.Tests;

/// <summary>SQLite with its libraries, and with its single write lock.</summary>
public sealed class OnePhaseSqliteTests(Servers servers, ITestOutputHelper output) : OnePhaseTest(servers, output)
{
    [Fact]
    [Trait("Category", "Integration")]
    public async Task Ef_core_creates_the_file_and_works_in_scopes()
    {
        Db orders = await DatabaseAsync("orders");
        CcrRuntime ccr = await StartWithCartAsync([orders]);
        DbContextOptions options = new DbContextOptionsBuilder().UseSqlite().UseCcr(ccr.Database("cart"))
            .ConfigureWarnings(warnings => warnings.Ignore(RelationalEventId.MigrationsNotFound)).Options;
        await using Shop shop = new(options);
        await SaveAsync(ccr, 0, "cart", "orders");
        Assert.True(await shop.Database.EnsureDeletedAsync());
        Assert.True(await shop.Database.EnsureCreatedAsync());
        await shop.Database.MigrateAsync();

        using (TransactionScope scope = Scope())
        {
            await SellAsync(1);
            scope.Complete();
        }

        using (Scope())
        {
            await SellAsync(2);
        }

        await ccr.RunAsync(_ => SellAsync(3));

        Assert.Equal(10m, await shop.Items.SumAsync(item => item.Price));
        await AssertEndedAsync(1, isThere: true, orders);
        await AssertEndedAsync(2, isThere: false, orders);

        async Task SellAsync(int row)
        {
            await InsertAsync(await ccr.OpenAsync("orders"), row);
            await using Shop first = new(options), second = new(options);
            first.AddRange(new Item(row, "tea", 2.5m), new Item(-row, "toast", 2.5m));
            await first.SaveChangesAsync();
            await foreach (Item item in first.Items.AsAsyncEnumerable())
            {
                Assert.True(await second.Items.AnyAsync(
                    one => one.Id == item.Id && one.Price > 2 && Regex.IsMatch(one.Name, "^t")));
            }
        }
    }

    [Fact]
    public async Task Synchronous_code_has_savepoints_and_may_leave_readers_open()
    {
        CcrRuntime ccr = await StartWithCartAsync([]);

        Write();

        Assert.Equal("1,3", RowsOf(Cart));

        void Write()
        {
            using TransactionScope scope = new();
            using DbConnection cart = ccr.CreateConnection("cart");
            cart.Execute("INSERT INTO t VALUES (1)");
            cart.Open();
            using (DbTransaction part = cart.BeginTransaction())
            {
                cart.Execute("INSERT INTO t VALUES (2)", transaction: part);
            }

            Assert.ThrowsAny<DbException>(() => cart.Execute("INSERT INTO t VALUES (1)"));
            Assert.True(cart.ExecuteReader("SELECT * FROM t").Read());
            cart.Execute("INSERT INTO t VALUES (3)");
            scope.Complete();
        }
    }

    [Theory]
    [InlineData("INSERT INTO t SELECT max(n) FROM slow")]
    [InlineData("SELECT n FROM slow WHERE n = 1")] // the reader searches for a second row
    public async Task A_rollback_stops_the_running_statement(string sql)
    {
        CcrRuntime ccr = await StartWithCartAsync([]);
        long reached = 0;
        using CancellationTokenSource late = new(TimeSpan.FromSeconds(20));
        using (Scope())
        {
            XaConnection cart = await ccr.OpenAsync("cart");
            ((SqliteConnection)cart.Inner)
                .CreateFunction("next", (long n) => late.IsCancellationRequested ? 0 : reached = n + 1);
            Task running = Task.Run(() => cart.QueryAsync(
                $"WITH RECURSIVE slow(n) AS (SELECT 1 UNION ALL SELECT next(n) FROM slow WHERE n > 0) {sql}"));
            await Until.TrueAsync(() => reached > 10, "it runs");

            Transaction.Current!.Rollback();

            await Assert.ThrowsAnyAsync<Exception>(() => running);
        }

        await SaveAsync(ccr, 2, "cart");
        Assert.False(late.IsCancellationRequested);
        Assert.Equal("2", RowsOf(Cart));
    }

    [Fact]
    public async Task The_applications_commit_is_named_as_the_cause()
    {
        CcrRuntime ccr = await StartWithCartAsync([]);

        await RejectedAsync(
            () => ccr.RunAsync(async cancel => await ExecuteAsync(await ccr.OpenAsync("cart", cancel), "COMMIT")),
            "cart", "Let Ccr commit");
    }

    [Fact]
    public async Task A_file_without_tables_answers_that_it_has_decided_nothing()
    {
        CcrRuntime ccr = await StartWithCartAsync([await DatabaseAsync("orders")]);
        await SaveAsync(ccr, 1, "cart", "orders");
        OutcomeTable table = ccr.Database("cart").Outcomes!;

        Ask(Cart, "DROP TABLE ccr_deciders; DROP TABLE ccr_outcomes");

        Assert.Null(await table.SettleAsync(Guid.Empty, 1, default));
        Assert.Empty(await table.ReadOldAsync(1, default));
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task Waits_for_the_write_lock_that_cannot_end_are_ended()
    {
        Db orders = await DatabaseAsync("orders");
        CcrRuntime ccr = await StartWithCartAsync([orders]);
        await SaveAsync(ccr, 0, "cart", "orders");
        int started = 0;

        await Task.WhenAll(CountAsync("cart", "orders"), CountAsync("orders", "cart"));
        using (Scope())
        {
            await ccr.OpenAsync("cart");
            using TransactionScope inner =
                new(TransactionScopeOption.RequiresNew, TransactionScopeAsyncFlowOption.Enabled);
            await RejectedAsync(async () => await ccr.OpenAsync("cart"), "cart", "outer transaction");
        }

        Assert.Equal((3, "2"), (started, RowsOf(Cart)));
        Assert.NotEmpty(Seen.Lines("Deadlock across databases"));
        await AssertEndedAsync(2, isThere: true, orders);

        Task CountAsync(string first, string second) => ccr.RunAsync(async cancel =>
        {
            await ExecuteAsync(await ccr.OpenAsync(first, cancel), "UPDATE t SET id = id + 1");
            Interlocked.Increment(ref started);
            await Until.TrueAsync(() => started >= 2, "both hold a lock");
            await ExecuteAsync(await ccr.OpenAsync(second, cancel), "UPDATE t SET id = id + 1");
        });
    }

    private sealed record Item(int Id, string Name, decimal Price);

    private sealed class Shop(DbContextOptions options) : DbContext(options)
    {
        public DbSet<Item> Items => Set<Item>();
    }
}
