using System.ComponentModel.DataAnnotations.Schema;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Infrastructure;

namespace Ccr.Load.Tests;

/// <summary>A DbContext believes that what it has saved is stored, also after a rollback.</summary>
[Trait("Servers", "MariaDB")]
[Trait("Category", "Integration")]
public sealed class RetriedContextTests(LoadServers servers) : LoadTest(servers)
{
    private DbContextOptions<Books> Options =>
        new DbContextOptionsBuilder<Books>().UseNpgsql().UseCcr(Ccr.Database("orders")).Options;

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_context_from_outside_applies_its_changes_once(bool savesBeforeFailure)
    {
        await StartAsync("p");
        await using Books books = new(Options);
        int attempts = 0;

        await RunTwiceAsync(async () =>
        {
            (await books.FindAsync<Account>(1))!.Balance = 5;
            (await books.FindAsync<Account>(2))!.Balance += 10;
            books.Add(new Account { Id = 2_000 + ++attempts, Balance = 100 });
            await (savesBeforeFailure || attempts > 1 ? books.SaveChangesAsync() : Task.CompletedTask);
        });

        await AssertTotalsAsync(115);
    }

    [Fact]
    public async Task A_pooled_context_works_inside_and_outside_the_work()
    {
        await StartAsync("p");
        PooledDbContextFactory<Books> pool = new(Options);

        await RunTwiceAsync(async () =>
        {
            await using Books inside = await pool.CreateDbContextAsync();
            await IncrementAsync(inside);
        });
        await using Books outside = await pool.CreateDbContextAsync();
        await RunTwiceAsync(() => IncrementAsync(outside));

        await AssertTotalsAsync(2);
    }

    [Fact]
    public async Task A_context_with_a_retrying_strategy_leaves_the_retry_to_RunAsync()
    {
        await StartAsync("p");
        await using Books books = new(new DbContextOptionsBuilder<Books>()
            .UseNpgsql(npgsql => npgsql.EnableRetryOnFailure()).UseCcr(Ccr.Database("orders")).Options);

        await RunTwiceAsync(() => IncrementAsync(books));

        await AssertTotalsAsync(1);
    }

    [Fact]
    public async Task A_retry_that_could_skip_a_change_is_rejected_with_the_fix()
    {
        await StartAsync("p");
        await using Books loaded = new(Options), added = new(Options);
        await using Books plain =
            new(new DbContextOptionsBuilder<Books>().UseNpgsql(Ccr.CreateConnection("orders")).Options);
        await loaded.FindAsync<Account>(1);
        added.Add(new Account { Id = 2_000, Balance = 1 });
        Account detached = new() { Id = 1 };

        await RejectsAsync(() => IncrementAsync(loaded));
        await RejectsAsync(() => added.SaveChangesAsync());
        await RejectsAsync(() => IncrementAsync(plain));
        await RejectsAsync(async () =>
        {
            await using Books fresh = new(Options);
            fresh.Attach(detached).Entity.Balance = 5;
            await fresh.SaveChangesAsync();
        });
        await RejectsAsync(() =>
        {
            detached.Balance++;
            return UpdateAsync(detached);
        });
        loaded.ChangeTracker.Clear();
        Account unseen = (await loaded.FindAsync<Account>(1))!;
        await RejectsAsync(() => ++unseen.Balance == 1 ? Task.CompletedTask : loaded.SaveChangesAsync());

        await AssertTotalsAsync(0);

        async Task RejectsAsync(Func<Task> work)
        {
            int runs = 0;
            Exception error = await Assert.ThrowsAnyAsync<InvalidOperationException>(
                () => RunTwiceAsync(() => ++runs <= 2 ? work() : throw new FormatException("It was retried.")));
            Assert.EndsWith("inside the work.", error.Message);
            Assert.IsType<Npgsql.PostgresException>(error.InnerException);
        }
    }

    [Fact]
    public async Task An_update_with_the_same_values_is_repeated()
    {
        await StartAsync("p");
        Account received = new() { Id = 1, Balance = 5 };

        await RunTwiceAsync(() => UpdateAsync(received));

        await AssertTotalsAsync(5);
    }

    private async Task UpdateAsync(Account account)
    {
        await using Books books = new(Options);
        books.Update(account);
        await books.SaveChangesAsync();
    }

    private static async Task IncrementAsync(Books books)
    {
        (await books.FindAsync<Account>(1))!.Balance++;
        await books.SaveChangesAsync();
    }

    private Task RunTwiceAsync(Func<Task> work)
    {
        int attempts = 0;
        return Ccr.RunAsync(async _ =>
        {
            await work();
            await (++attempts == 1 ? FailAsync() : Task.CompletedTask);
        });
    }

    [Table("accounts")]
    private sealed class Account
    {
        [Column("id")]
        public int Id { get; set; }

        [Column("balance")]
        public int Balance { get; set; }
    }

    private sealed class Books(DbContextOptions<Books> options) : DbContext(options)
    {
        public DbSet<Account> Accounts => Set<Account>();
    }
}
