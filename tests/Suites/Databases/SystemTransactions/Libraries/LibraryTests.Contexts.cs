using System.Collections.Concurrent;
using System.Data.Common;
using System.Transactions;
using Ccr.Client;
using Ccr.Resources.Xa;
using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.DependencyInjection;

namespace Ccr.SystemTransactions.Tests;

/// <content>EF Core contexts in pools, in inner scopes and in parallel, with each registration.</content>
public sealed partial class LibraryTests
{
    private static MariaDbServerVersion MariaDb => new("10.5.0");

    public enum Registration
    {
        UseCcr,
        CreateConnection,
    }

    public static IEnumerable<object[]> DatabasesAndRegistrations =>
        from database in Databases
        from registration in Enum.GetValues<Registration>()
        select (object[])[database, registration];

    /// <summary>With CreateConnection all requests share one connection, so some are rejected.</summary>
    [Theory]
    [Trait("Category", "Integration")]
    [InlineData(Registration.UseCcr, true)]
    [InlineData(Registration.UseCcr, false)]
    [InlineData(Registration.CreateConnection, true)]
    public async Task Parallel_requests_never_write_in_another_requests_transaction(
        Registration registration, bool isPooled)
    {
        ServiceCollection collection = new();
        Add<OrdersContext>("orders");
        Add<StockContext>("stock");
        await using ServiceProvider services = collection.BuildServiceProvider();
        int[] rows = [.. Enumerable.Range(0, 120).Select(_ => fixture.NewRow())];
        ConcurrentBag<int> committed = [];
        await Parallel.ForEachAsync(rows, new ParallelOptions { MaxDegreeOfParallelism = 8 }, async (row, _) =>
        {
            try
            {
                await using AsyncServiceScope request = services.CreateAsyncScope();
                using (TransactionScope scope = Scope())
                {
                    await request.ServiceProvider.GetRequiredService<OrdersContext>().InsertAsync(row);
                    await request.ServiceProvider.GetRequiredService<StockContext>().InsertAsync(row);
                    if (row % 2 == 1)
                    {
                        return;
                    }

                    scope.Complete();
                }

                committed.Add(row);
            }
            catch (Exception e) when (registration == Registration.CreateConnection
                && e is DbUpdateException or InvalidOperationException or TransactionException)
            {
                // The request fails, and its row must be nowhere.
            }
        });

        await fixture.NothingPreparedAsync();
        string ours = $"FROM t WHERE id BETWEEN {rows[0]} AND {rows[^1]}";
        string expected = string.Join(',', committed.Order());
        Assert.Equal(
            expected, await fixture.Orders.ScalarAsync($"SELECT string_agg(id::text, ',' ORDER BY id) {ours}"));
        Assert.Equal(expected, await fixture.Stock.ScalarAsync($"SELECT GROUP_CONCAT(id ORDER BY id) {ours}"));

        void Add<T>(string database)
            where T : DbContext
        {
            void Use(DbContextOptionsBuilder options) => Configure(options, fixture.Database(database), registration);
            _ = isPooled ? collection.AddDbContextPool<T>(Use) : collection.AddDbContextFactory<T>(Use);
        }
    }

    [Theory]
    [MemberData(nameof(DatabasesAndRegistrations))]
    public async Task A_context_with_an_open_connection_is_rejected_in_an_inner_scope(
        string database, Registration registration)
    {
        foreach (TransactionScopeOption option in InnerOptions)
        {
            await using Rows context = ContextOf(database, registration);
            using TransactionScope outer = Scope();
            await context.Database.OpenConnectionAsync();
            await RejectedAsync(async () =>
            {
                using TransactionScope inner = Inner(option); // EF Core may throw again at its end
                await context.InsertAsync(_rows[0]);
            });

            outer.Complete();
        }

        await ExpectAsync(committed: false);
    }

    [Theory]
    [InlineData(TransactionScopeOption.RequiresNew)]
    [InlineData(TransactionScopeOption.Suppress)]
    public async Task A_context_on_the_outer_scopes_connection_is_rejected_in_an_inner_scope(
        TransactionScopeOption option)
    {
        using (TransactionScope outer = Scope())
        {
            XaConnection orders = await fixture.Ccr.OpenAsync("orders");
            await using Rows context = new(new DbContextOptionsBuilder().UseNpgsql(orders).Options);
            using (Inner(option))
            {
                await RejectedAsync(() => context.InsertAsync(_rows[0]));
                Assert.Equal("1", await orders.AskAsync("SELECT 1")); // as a driver's connection does
            }

            outer.Complete();
        }

        await ExpectAsync(committed: false);
    }

    [Theory]
    [MemberData(nameof(DatabasesAndRegistrations))]
    public async Task A_context_with_a_closed_connection_works_in_the_inner_scope(
        string database, Registration registration)
    {
        await using Rows context = ContextOf(database, registration), audit = ContextOf(database, registration);
        using (Scope())
        {
            await context.InsertAsync(_rows[0]);
            using (TransactionScope inner = Inner(TransactionScopeOption.RequiresNew))
            {
                await context.InsertAsync(_rows[1]);
                inner.Complete();
            }

            using (Inner(TransactionScopeOption.Suppress))
            {
                await audit.InsertAsync(_rows[2]);
            }
        }

        Assert.Equal(_rows[1..], await context.FindAsync(_rows));
    }

    [Theory]
    [MemberData(nameof(DatabasesAndRegistrations))]
    public async Task A_context_that_was_opened_before_the_scope_takes_part(string database, Registration registration)
    {
        await using Rows context = ContextOf(database, registration);
        await context.Database.OpenConnectionAsync();
        foreach (bool commits in (bool[])[false, true])
        {
            using (TransactionScope scope = Scope())
            {
                await context.InsertAsync(_rows);
                if (commits)
                {
                    scope.Complete();
                }
            }

            Assert.Equal(commits ? _rows : [], await context.FindAsync(_rows));
        }
    }

    [Theory]
    [MemberData(nameof(DatabasesAndRegistrations))]
    public async Task A_context_whose_session_has_a_temporary_table_is_rejected_in_a_later_scope(
        string database, Registration registration)
    {
        await using Rows context = ContextOf(database, registration);
        await context.Database.OpenConnectionAsync();
        await context.Database.ExecuteSqlRawAsync("CREATE TEMPORARY TABLE basket (id int)");
        using TransactionScope scope = Scope();
        Assert.Contains("has settings", await RejectedAsync(() => context.InsertAsync(_rows[0])));
    }

    [Theory]
    [Trait("Category", "Integration")]
    [MemberData(nameof(DatabasesAndRegistrations))]
    public async Task Two_contexts_of_one_database_save_in_parallel(string database, Registration registration)
    {
        int[] rows = [.. Enumerable.Range(0, 40).Select(_ => fixture.NewRow())];
        foreach (int[] round in rows.Chunk(4))
        {
            using TransactionScope scope = Scope();
            await Task.WhenAll(round.Chunk(2).Select(two => Task.Run(async () =>
            {
                await using Rows context = ContextOf(database, registration);
                await context.InsertAsync(two);
                Assert.Equal(two, await context.FindAsync(two));
            })));
            scope.Complete();
        }

        await using Rows after = ContextOf(database, registration);
        Assert.Equal(rows, await after.FindAsync(rows));
    }

    [Theory]
    [InlineData("orders")]
    [InlineData("stock")]
    public async Task With_UseCcr_plain_SQL_on_the_contexts_connection_is_in_the_transaction(string database)
    {
        await using Rows context = ContextOf(database, Registration.UseCcr);
        DbConnection connection = context.Database.GetDbConnection();
        using (Scope())
        {
            await Dapper.SqlMapper.ExecuteAsync(connection, InsertFirst);
            Assert.True(await context.Database.CanConnectAsync());
            Assert.Equal(_rows[..1], await context.FindAsync(_rows));
        }

        await using (AtomicAction action = await fixture.Client.BeginAsync())
        {
            using IDisposable entered = CcrAmbient.Enter(action);
            await context.InsertAsync(_rows[1..]);
            await action.RollbackAsync();
        }

        Assert.Empty(await context.FindAsync(_rows));
    }

    [Fact]
    public async Task With_UseCcr_EF_Core_makes_its_own_checks_of_the_scope()
    {
        await using Rows context = ContextOf("orders", Registration.UseCcr);
        await using Rows retrying = new(new DbContextOptionsBuilder()
            .UseNpgsql(provider => provider.EnableRetryOnFailure()).UseCcr(fixture.Database("orders")).Options);
        using TransactionScope scope = Scope();
        Assert.Contains("ambient transaction", await RejectedAsync(() => context.Database.BeginTransactionAsync()));
        Assert.Contains("execution strategy", await RejectedAsync(() => retrying.InsertAsync(_rows[0])));
    }

    [Fact]
    public async Task With_CreateConnection_a_contexts_transaction_in_a_scope_is_still_a_savepoint()
    {
        await using Rows context = ContextOf("orders", Registration.CreateConnection);
        using (TransactionScope scope = Scope())
        {
            await context.InsertAsync(_rows[0]);
            await using (await context.Database.BeginTransactionAsync())
            {
                await context.InsertAsync(_rows[1..]);
            }

            scope.Complete();
        }

        Assert.Equal(_rows[..1], await context.FindAsync(_rows));
    }

    [Fact]
    public void UseCcr_before_the_provider_names_the_right_order() => Assert.Contains(
        "UseNpgsql().UseCcr",
        Assert.Throws<InvalidOperationException>(
            () => new DbContextOptionsBuilder().UseCcr(fixture.Database("orders"))).Message);

    private static TransactionScopeOption[] InnerOptions =>
        [TransactionScopeOption.RequiresNew, TransactionScopeOption.Suppress];

    private static TransactionScope Inner(TransactionScopeOption option) =>
        new(option, TransactionScopeAsyncFlowOption.Enabled);

    private static async Task<string> RejectedAsync(Func<Task> work) =>
        Assert.IsType<InvalidOperationException>((await Assert.ThrowsAnyAsync<Exception>(work)).GetBaseException())
            .Message;

    private static DbContextOptionsBuilder Configure(
        DbContextOptionsBuilder options, XaDatabase database, Registration registration) =>
        (database.Dialect is PostgreSqlDialect, registration) switch
        {
            (true, Registration.UseCcr) => options.UseNpgsql().UseCcr(database),
            (false, Registration.UseCcr) => options.UseMySql(MariaDb).UseCcr(database),
            (true, _) => options.UseNpgsql(database.CreateConnection(), contextOwnsConnection: true),
            (false, _) => options.UseMySql(database.CreateConnection(), MariaDb),
        };

    private Rows ContextOf(string database, Registration registration) =>
        new(Configure(new DbContextOptionsBuilder(), fixture.Database(database), registration).Options);

    private class Rows(DbContextOptions options) : DbContext(options)
    {
        public Task InsertAsync(params int[] rows)
        {
            ChangeTracker.Clear();
            AddRange(rows.Select(row => new Thing { Id = row }));
            return SaveChangesAsync();
        }

        public Task<int[]> FindAsync(int[] rows)
        {
            List<int> ids = [.. rows];
            return Set<Thing>().Select(thing => thing.Id).Where(id => ids.Contains(id)).OrderBy(id => id)
                .ToArrayAsync();
        }

        protected override void OnModelCreating(ModelBuilder modelBuilder) => modelBuilder.Entity<Thing>(thing =>
        {
            thing.ToTable("t");
            thing.Property(t => t.Id).HasColumnName("id").ValueGeneratedNever();
            thing.Property(t => t.V).HasColumnName("v");
        });
    }

    private sealed class OrdersContext(DbContextOptions<OrdersContext> options) : Rows(options);

    private sealed class StockContext(DbContextOptions<StockContext> options) : Rows(options);
}
