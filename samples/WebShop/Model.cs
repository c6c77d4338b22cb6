using Microsoft.EntityFrameworkCore;

namespace WebShop;

/// <summary>The first database. Neither context knows of Ccr.</summary>
internal sealed class OrdersContext(DbContextOptions<OrdersContext> options) : DbContext(options)
{
    public DbSet<Order> Orders => Set<Order>();
}

/// <summary>The second database.</summary>
internal sealed class StockContext(DbContextOptions<StockContext> options) : DbContext(options)
{
    public DbSet<Product> Products => Set<Product>();

    protected override void OnModelCreating(ModelBuilder modelBuilder) =>
        modelBuilder.Entity<Product>().HasData(new Product { Id = "bicycle", InStock = 10 });
}

internal sealed class Order
{
    public int Id { get; init; }

    public required string Product { get; init; }

    public int Quantity { get; init; }
}

internal sealed class Product
{
    public required string Id { get; init; }

    public int InStock { get; set; }
}
