using System.Data.Common;
using System.Transactions;
using Ccr.Resources.Xa;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Migrations;
using Npgsql;

namespace Ccr.SystemTransactions.Tests;

/// <content>Entity Framework Core.</content>
public sealed partial class LibraryTests
{
    [Theory]
    [Trait("Category", "Integration")]
    [MemberData(nameof(WaysAndEnds))]
    public Task EF_Core_saves_queries_and_updates(Way way, bool commits) =>
        InBothAsync(way, commits, async (database, connection) =>
        {
            await using Things things = new(database, connection);
            await SaveAsync(things);
        });

    [Theory]
    [Trait("Category", "Integration")]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_context_that_is_older_than_its_scopes_works_in_each_and_after_them(bool assisted)
    {
        await using DbConnection toOrders = assisted
            ? new NpgsqlConnection(fixture.Orders.ConnectionString())
            : fixture.Database("orders").CreateConnection();
        await using DbConnection toStock = fixture.Database("stock").CreateConnection();
        await using Things orders = new("orders", toOrders);
        await using Things stock = new("stock", toStock);
        int row = _rows[0];
        foreach (bool commits in (bool[])[false, true])
        {
            using (TransactionScope scope = Scope())
            {
                if (assisted)
                {
                    await fixture.Ccr.AssistAsync(["orders"]);
                }

                await SaveAsync(orders);
                await SaveAsync(stock);
                if (commits)
                {
                    scope.Complete();
                }
            }

            await ExpectAsync(commits);
            Assert.Equal(commits, await orders.Set<Thing>().AnyAsync(thing => thing.Id == row));
            Assert.Equal(commits, await stock.Set<Thing>().AnyAsync(thing => thing.Id == row));
        }
    }

    /// <summary>The provider for MySQL casts the connection to its driver's for these.</summary>
    [Fact]
    public async Task EF_Core_migrates_PostgreSQL_through_a_created_connection()
    {
        await using DbConnection connection = fixture.Database("orders").CreateConnection();
        await using Things things = new("orders", connection);
        Assert.False(await things.Database.EnsureCreatedAsync());
        Assert.True(await things.Database.CanConnectAsync());
        await things.Database.MigrateAsync();
        Assert.Equal(1, await things.Database.ExecuteSqlRawAsync("INSERT INTO shelves VALUES (1)"));
    }

    [Fact]
    public async Task A_switch_that_the_provider_for_MySQL_misses_is_named()
    {
        XaDatabase stock = XaDatabase.MariaDb("stock", fixture.Stock.ConnectionString());
        await using DbDataSource source = stock.Source;
        await using DbConnection connection = stock.CreateConnection();
        await using Things things = new("stock", connection);
        Exception told = await Assert.ThrowsAsync<InvalidOperationException>(() => things.Set<Thing>().AnyAsync());
        Assert.Contains("put 'allow user variables=True", $"{told}");
    }

    private async Task SaveAsync(Things things)
    {
        List<int> ids = [.. _rows];
        things.ChangeTracker.Clear();
        things.AddRange(ids.Select(id => new Thing { Id = id }));
        Assert.Equal(3, await things.SaveChangesAsync());
        IQueryable<Thing> ours = things.Set<Thing>().Where(thing => ids.Contains(thing.Id));
        Assert.Equal(3, await ours.ExecuteUpdateAsync(set => set.SetProperty(thing => thing.V, 2)));
        (await ours.FirstAsync()).V = 5;
        things.SaveChanges();
        Assert.Equal(9, ours.Sum(thing => thing.V));
    }

    [DbContext(typeof(Things)), Migration("1_Shelves")]
    private sealed class Shelves : Migration
    {
        protected override void Up(MigrationBuilder migrationBuilder) =>
            migrationBuilder.CreateTable("shelves", table => new { id = table.Column<int>() });
    }

    private sealed class Things(string database, DbConnection connection) : DbContext
    {
        protected override void OnConfiguring(DbContextOptionsBuilder optionsBuilder) => _ = database == "orders"
            ? optionsBuilder.UseNpgsql(connection)
            : optionsBuilder.UseMySql(connection, MariaDb);

        protected override void OnModelCreating(ModelBuilder modelBuilder) => modelBuilder.Entity<Thing>(thing =>
        {
            thing.ToTable("t");
            thing.Property(t => t.Id).HasColumnName("id").ValueGeneratedNever();
            thing.Property(t => t.V).HasColumnName("v");
        });
    }
}
