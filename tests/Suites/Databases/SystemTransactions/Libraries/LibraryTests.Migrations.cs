using System.Data.Common;
using Ccr.Resources.Xa;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Migrations;
using Npgsql;

namespace Ccr.SystemTransactions.Tests;

/// <content>EF Core creates, migrates and drops databases.</content>
public sealed partial class LibraryTests
{
    private enum Stage
    {
        Packed,
        Sent,
    }

    [Fact]
    [Trait("Category", "Integration")]
    public async Task With_UseCcr_a_missing_MariaDB_database_is_created_and_dropped()
    {
        XaDatabase database = MadeByCcr("stock", $"made{_rows[0]}");
        await using DbDataSource source = database.Source;
        await using Returns migrated = new(Configure(new(), database, Registration.UseCcr).Options);
        await using Rows created = new(Configure(new(), database, Registration.UseCcr).Options);
        Assert.False(await migrated.Database.CanConnectAsync());

        await migrated.Database.MigrateAsync();
        Assert.Equal(1, await migrated.Database.ExecuteSqlRawAsync("INSERT INTO returned VALUES (1)"));
        Assert.True(await migrated.Database.EnsureDeletedAsync());

        Assert.True(created.Database.EnsureCreated());
        await created.InsertAsync(_rows);
        Assert.Equal(_rows, await created.FindAsync(_rows));
        Assert.True(created.Database.EnsureDeleted());
        Assert.False(created.Database.CanConnect());
    }

    [Theory]
    [InlineData("options")]
    [InlineData("source")]
    [InlineData("string")]
    public async Task A_MySQL_context_creates_and_drops_the_database_that_was_chosen_last(string way)
    {
        string name = $"later{_rows[0]}", text = fixture.Stock.ConnectionString(name, "AllowUserVariables=true");
        await using MySqlConnector.MySqlDataSource source = new(text);
        DbContextOptionsBuilder options = Configure(new(), fixture.Database("stock"), Registration.UseCcr);
        await using Rows context = new((way switch
        {
            "options" => options.UseMySql(text, MariaDb),
            "source" => options.UseMySql(source, MariaDb),
            _ => options,
        }).Options);
        if (way == "string")
        {
            context.Database.SetConnectionString(text);
        }

        Assert.True(await context.Database.EnsureCreatedAsync());
        await fixture.Stock.ExecuteAsync($"RENAME TABLE {name}.t TO {name}.ccr_log");
        Assert.True(await context.Database.EnsureCreatedAsync());
        Assert.False(await context.Database.EnsureCreatedAsync());
        Assert.True(await context.Database.EnsureDeletedAsync());
        Assert.Equal("", await fixture.Stock.ScalarAsync($"SHOW DATABASES LIKE '{name}'"));
    }

    [Theory]
    [Trait("Category", "Integration")]
    [InlineData(Registration.UseCcr)]
    [InlineData(Registration.CreateConnection)]
    public async Task A_migration_in_a_scope_is_rejected(Registration registration)
    {
        await using Returns context = new(Configure(new(), fixture.Database("orders"), registration).Options);
        using (Scope())
        {
            await RejectedAsync(() => context.Database.MigrateAsync());
        }

        Assert.Equal("", await fixture.Orders.ScalarAsync("SELECT to_regclass('returned')::text"));
    }

    [Theory]
    [InlineData(Registration.UseCcr)]
    [InlineData(Registration.CreateConnection)]
    public async Task An_enum_that_a_migration_adds_can_be_used_at_once(Registration registration)
    {
        string name = $"enums{_rows[0]}";
        await fixture.Orders.ExecuteAsync($"CREATE DATABASE {name}");
        NpgsqlDataSourceBuilder builder = new(fixture.Orders.ConnectionString(name) + ";Enlist=false");
        builder.MapEnum<Stage>("stage");
        await using NpgsqlDataSource source = builder.Build();
        XaDatabase database = new(name, source, PostgreSqlDialect.Instance);
        await using Parcels context = new(Configure(new(), database, registration).Options);

        await context.Database.MigrateAsync();

        Assert.Equal(1, await context.Database.ExecuteSqlRawAsync(
            "INSERT INTO parcels VALUES (@stage)", new NpgsqlParameter("stage", Stage.Sent)));
    }

    private sealed class Returns(DbContextOptions options) : DbContext(options);

    private sealed class Parcels(DbContextOptions options) : DbContext(options);

    [DbContext(typeof(Returns)), Migration("1_Returns")]
    private sealed class AddReturns : Migration
    {
        protected override void Up(MigrationBuilder migrationBuilder) =>
            migrationBuilder.Sql("CREATE TABLE returned (id int)");
    }

    [DbContext(typeof(Parcels)), Migration("1_Parcels")]
    private sealed class AddParcels : Migration
    {
        protected override void Up(MigrationBuilder migrationBuilder)
        {
            migrationBuilder.AlterDatabase().Annotation("Npgsql:Enum:stage", "packed,sent");
            migrationBuilder.Sql("CREATE TABLE parcels (stage stage)");
        }
    }
}
