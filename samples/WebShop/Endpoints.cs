using System.Transactions;
using Microsoft.EntityFrameworkCore;

namespace WebShop;

/// <summary>The shop itself: plain EF Core in a plain TransactionScope.</summary>
internal static class Endpoints
{
    public static void MapShop(this WebApplication app)
    {
        app.MapPost("/orders/{product}/{quantity:int:min(1)}", OrderAsync);
        app.MapGet("/orders", (OrdersContext orders) => orders.Orders.OrderBy(order => order.Id).ToListAsync());
        app.MapGet("/stock", (StockContext stock) => stock.Products.ToListAsync());
    }

    private static async Task<IResult> OrderAsync(
        string product, int quantity, OrdersContext orders, StockContext stock, CancellationToken cancellation)
    {
        // A scope is Serializable unless it says otherwise; then orders side by side would have to be retried.
        using TransactionScope scope = new(
            TransactionScopeOption.Required,
            new TransactionOptions { IsolationLevel = IsolationLevel.ReadCommitted },
            TransactionScopeAsyncFlowOption.Enabled);

        Order order = new() { Product = product, Quantity = quantity };
        orders.Add(order);
        await orders.SaveChangesAsync(cancellation);

        int taken = await stock.Products
            .Where(p => p.Id == product && p.InStock >= quantity)
            .ExecuteUpdateAsync(set => set.SetProperty(p => p.InStock, p => p.InStock - quantity), cancellation);
        if (taken == 0)
        {
            return Results.Conflict($"Not enough in stock: {product}."); // without Complete, the order is undone
        }

        scope.Complete(); // the end of the scope commits both, or throws before the answer is sent
        return Results.Ok(order);
    }
}
