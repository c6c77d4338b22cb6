using System.Text.RegularExpressions;
using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Wolverine;
using Wolverine.Attributes;
using Wolverine.EntityFrameworkCore;
using Wolverine.Persistence.Durability;
using Wolverine.Postgresql;

namespace Ccr.Brokers.Tests.Features;

public sealed class PlainContext(DbContextOptions<PlainContext> options) : DbContext(options)
{
    public DbSet<Item> Items => Set<Item>();
}

public static class Ordinary
{
    public static void Handle(Plain plain, ItemsContext orders) => orders.Add(new Item(plain.Id));
}

public static class OfOtherStore
{
    public static void Handle(Abstracted abstracted, PlainContext other) => other.Add(new Item(abstracted.Id));
}

public static class Deduplicating
{
    [Deduplicated]
    public static void Handle(Repeated repeated, ItemsContext orders) => orders.Add(new Item(repeated.Id));
}

public static class Slow
{
    [MessageTimeout(3_600)]
    public static void Handle(Configured configured, ItemsContext orders) => orders.Add(new Item(configured.Id));
}

/// <summary>An application that is only started, for what it logs.</summary>
public sealed partial class WarningShop(string setup, params Type[] handlers) : Shop
{
    /// <summary>Each warning as "handler: feature".</summary>
    public static string[] WarningsOf(Shop shop) =>
    [
        .. shop.Seen.Lines("The handler ").Select(line => Warning().Match(line).Result("$1: $2"))
            .Order(StringComparer.Ordinal),
    ];

    protected override void Configure(IHostApplicationBuilder builder) => builder.UseWolverine(options =>
    {
        options.Services.AddDbContextWithWolverineIntegration<PlainContext>(
            context => context.UseNpgsql($"{Orders};Database=stock"), "other");
        options.Services.AddDbContextWithWolverineIntegration<ItemsContext>(
            (provider, context) =>
                context.UseNpgsql().UseCcr(provider.GetRequiredService<CcrRuntime>().Database("orders")),
            "wolverine");
        options.ApplicationAssembly = typeof(WarningShop).Assembly;
        options.Discovery.DisableConventionalDiscovery();
        Array.ForEach(handlers, one => options.Discovery.IncludeType(one));
        options.Durability.Mode = DurabilityMode.Solo;
        options.Durability.MessageDeduplicationMode = MessageDeduplicationMode.CompareByHash;
        IPostgresqlBackedPersistence store = options.PersistMessagesWithPostgresql(Orders, "wolverine");
        options.UseEntityFrameworkCoreTransactions();
        options.UseCcrTransactions("orders");
        switch (setup)
        {
            case "tenants":
                store.RegisterStaticTenants(tenants => tenants.Register("first", $"{Orders};Database=stock"));
                break;
            case "ancillary":
                options.PersistMessagesWithPostgresql($"{Orders};Database=stock", "other", MessageStoreRole.Ancillary)
                    .Enroll<PlainContext>();
                break;
        }
    });

    [GeneratedRegex(@"The handler (\S+) uses (.*?)\.(?: |$)")]
    private static partial Regex Warning();
}
