using System.Data.Common;
using System.Text.RegularExpressions;
using System.Transactions;
using Dapper;
using Microsoft.EntityFrameworkCore;
using Xunit.Abstractions;

namespace Ccr.Hosting.Tests;

/// <summary>SQLite with its libraries, and with its single write lock.</summary>
public sealed class OnePhaseSqliteTests(Servers servers, ITestOutputHelper output) : OnePhaseTest(servers, output)
{
    [Fact]
    public async Task Ef_core_creates_the_file_and_works_in_scopes()
    {
        Db orders = await DatabaseAsync("orders");
        CcrRuntime ccr = await StartWithCartAsync([orders]);
        DbContextOptions options = new DbContextOptionsBuilder().UseSqlite().UseCcr(ccr.Database("cart")).Options;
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
