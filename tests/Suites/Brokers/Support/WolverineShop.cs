using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using Dapper;
using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Wolverine;
using Wolverine.Attributes;
using Wolverine.EntityFrameworkCore;
using Wolverine.Postgresql;

namespace Ccr.Brokers.Tests;

public enum Fate
{
    Commits,
    Throws,
    CommitFails,
    ConflictsOnce,
    PostsAndConflictsOnce,
}

public sealed record Order(int Id, Fate Fate = Fate.Commits);

/// <summary>Its handler writes only the database orders.</summary>
public sealed record Payment(int Id);

/// <summary>It goes through a durable queue.</summary>
public sealed record Shipped(int Id);

/// <summary>It goes through a queue in memory.</summary>
public sealed record Noted(int Id);

public sealed record Sale(int Id);

public sealed class OrdersContext(DbContextOptions<OrdersContext> options) : DbContext(options)
{
    protected override void OnModelCreating(ModelBuilder modelBuilder) =>
        modelBuilder.Entity<Sale>().ToTable("sales").Property(sale => sale.Id).HasColumnName("id");
}

public static class ShopHandler
{
    public static async Task<Shipped> HandleAsync(
        Order order, OrdersContext orders, IMessageBus bus, Envelope envelope, WolverineShop shop)
    {
        orders.Add(new Sale(order.Id));
        await shop.SellAsync("stock", order.Id, order.Fate == Fate.CommitFails);
        await bus.PublishAsync(new Noted(order.Id));
        if (order.Fate == Fate.PostsAndConflictsOnce)
        {
            using Socket closed = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
            closed.Bind(new IPEndPoint(IPAddress.Loopback, 0));
            using HttpClient client = new(new SocketsHttpHandler { UseProxy = false });
            await Assert.ThrowsAsync<HttpRequestException>(
                () => client.PostAsync(new Uri($"http://{closed.LocalEndPoint}/pay"), null));
        }

        if (shop.Envelopes.TryAdd(order.Id, envelope.Id)
            && order.Fate is Fate.ConflictsOnce or Fate.PostsAndConflictsOnce)
        {
            await (await shop.Ccr.OpenAsync("stock")).ExecuteAsync("DO $$BEGIN RAISE SQLSTATE '40001'; END$$");
        }

        await shop.NoteStatusAsync(order.Id, envelope.Id);
        shop.Ccr.AfterCommit(() => shop.NoteStatusAsync(order.Id, envelope.Id));
        return order.Fate == Fate.Throws ? throw new InvalidOperationException("Sold out.") : new Shipped(order.Id);
    }

    public static async Task<Shipped> HandleAsync(Payment payment, WolverineShop shop)
    {
        await shop.SellAsync("orders", payment.Id);
        return new Shipped(payment.Id);
    }
}

[NonTransactional]
public static class ArrivalHandler
{
    public static Task HandleAsync(Shipped shipped, WolverineShop shop) => shop.ArriveAsync(shipped.Id, "shipped");

    public static Task HandleAsync(Noted noted, WolverineShop shop) => shop.ArriveAsync(noted.Id, "noted");
}

public sealed class WolverineShop : Shop
{
    public ConcurrentDictionary<int, Guid> Envelopes { get; } = [];

    /// <summary>What others saw in the inbox for an order, during its handler and directly after the commit.</summary>
    public ConcurrentQueue<(int Id, string Status)> Statuses { get; } = [];

    public async Task NoteStatusAsync(int id, Guid envelope) => Statuses.Enqueue((id, await Server.ScalarAsync(
        $"SELECT status FROM wolverine.wolverine_incoming_envelopes WHERE id = '{envelope}'", "orders")));

    protected override void Configure(IHostApplicationBuilder builder)
    {
        builder.Services.AddSingleton(this).AddDbContextWithWolverineIntegration<OrdersContext>(
            (provider, options) =>
                options.UseNpgsql().UseCcr(provider.GetRequiredService<CcrRuntime>().Database("orders")),
            "wolverine");
        builder.UseWolverine(options =>
        {
            options.ApplicationAssembly = typeof(WolverineShop).Assembly;
            options.PersistMessagesWithPostgresql(Orders, "wolverine");
            options.UseCcrTransactions("orders");
            options.LocalQueueFor<Noted>().BufferedInMemory();
            options.Durability.Mode = DurabilityMode.Solo;
        });
    }
}
