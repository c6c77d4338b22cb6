using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Migrations;

namespace Ccr.EfCore.Tests;

internal abstract class SalesContext(DbContextOptions options) : DbContext(options)
{
    /// <summary>Set after the context was made, for interceptors.</summary>
    public string Tenant { get; set; } = "";

    public Action<DbContextOptionsBuilder>? Configuring { get; set; }

    public Task SellAsync(int id = 1)
    {
        Add(new Sale { Id = id });
        return SaveChangesAsync();
    }

    public Task RunAsync(string sql, params object[] values) => Database.ExecuteSqlRawAsync(sql, values);

    public Task<string?> AskAsync(string expression) =>
        Database.GetDbConnection().ExecuteScalarAsync<string>($"SELECT ({expression})::text");

    /// <summary>What a test fixture does.</summary>
    public async Task RecreateAndSellAsync()
    {
        await Database.EnsureDeletedAsync();
        await Database.EnsureCreatedAsync();
        await SellAsync();
    }

    protected override void OnConfiguring(DbContextOptionsBuilder optionsBuilder) =>
        Configuring?.Invoke(optionsBuilder);

    protected override void OnModelCreating(ModelBuilder modelBuilder) =>
        modelBuilder.Entity<Sale>().ToTable("sales").Property(sale => sale.Id).HasColumnName("id");
}

internal sealed class Sale
{
    public int Id { get; set; }
}

internal sealed class OrdersContext(DbContextOptions<OrdersContext> options) : SalesContext(options);

internal sealed class StockContext(DbContextOptions<StockContext> options) : SalesContext(options);

internal sealed class PooledContext(DbContextOptions<PooledContext> options) : SalesContext(options);

[DbContext(typeof(OrdersContext)), Migration("20260101000000_Returns")]
internal sealed class AddReturns : Migration
{
    protected override void Up(MigrationBuilder migrationBuilder) =>
        migrationBuilder.Sql("CREATE TABLE returns AS SELECT 5 AS id");
}
