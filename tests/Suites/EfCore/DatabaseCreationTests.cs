using Ccr.Resources.Xa;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Migrations;

namespace Ccr.EfCore.Tests;

/// <summary>EF Core creates and drops a PostgreSQL database. LibraryTests has the same for MariaDB.</summary>
[Collection("PostgreSQL")]
public sealed class DatabaseCreationTests(Server server)
{
    [Fact]
    [Trait("Category", "Integration")]
    public async Task With_UseCcr_a_missing_database_is_created_and_dropped()
    {
        XaDatabase database = XaDatabase.PostgreSql("made", server.At("made"));
        await using DbDataSource source = database.Source;
        await using Returns migrated = new(new DbContextOptionsBuilder().UseNpgsql().UseCcr(database).Options);
        await using Things created = new(new DbContextOptionsBuilder().UseNpgsql().UseCcr(database).Options);
        Assert.False(await migrated.Database.CanConnectAsync());

        await migrated.Database.MigrateAsync();
        Assert.Equal(1, await migrated.Database.ExecuteSqlRawAsync("INSERT INTO returned VALUES (1)"));
        Assert.True(await migrated.Database.EnsureDeletedAsync());

        Assert.True(created.Database.EnsureCreated());
        created.Add(new Thing { Id = 7 });
        await created.SaveChangesAsync();
        Assert.Equal([7], await created.Set<Thing>().Select(thing => thing.Id).ToListAsync());
        Assert.True(created.Database.EnsureDeleted());
        Assert.False(created.Database.CanConnect());
    }

    [Fact]
    public async Task Without_UseCcr_creating_a_database_names_the_remedy()
    {
        XaDatabase missing = XaDatabase.PostgreSql("missing", server.At("missing"));
        await using DbDataSource source = missing.Source;
        await using Returns context = new(OnOwnConnection(missing));

        Assert.Contains("UseCcr", await RejectedAsync(() => context.Database.MigrateAsync()));
    }

    [Fact]
    public async Task Without_UseCcr_dropping_a_database_names_the_remedy()
    {
        await server.Cluster.ExecuteAsync("CREATE DATABASE kept");
        XaDatabase database = XaDatabase.PostgreSql("kept", server.At("kept"));
        await using DbDataSource source = database.Source;
        await using Things context = new(OnOwnConnection(database));
        await context.Database.EnsureCreatedAsync();

        Assert.Contains("UseCcr", await RejectedAsync(() => context.Database.EnsureDeletedAsync()));
    }

    private static DbContextOptions OnOwnConnection(XaDatabase database) =>
        new DbContextOptionsBuilder().UseNpgsql(database.CreateConnection(), contextOwnsConnection: true).Options;

    private static async Task<string> RejectedAsync(Func<Task> work) =>
        Assert.IsType<InvalidOperationException>((await Assert.ThrowsAnyAsync<Exception>(work)).GetBaseException())
            .Message;

    private sealed class Thing
    {
        public int Id { get; set; }
    }

    private sealed class Things(DbContextOptions options) : DbContext(options)
    {
        protected override void OnModelCreating(ModelBuilder modelBuilder) => modelBuilder.Entity<Thing>();
    }

    private sealed class Returns(DbContextOptions options) : DbContext(options);

    [DbContext(typeof(Returns)), Migration("1_Returns")]
    private sealed class AddReturns : Migration
    {
        protected override void Up(MigrationBuilder migrationBuilder) =>
            migrationBuilder.Sql("CREATE TABLE returned (id int)");
    }
}
