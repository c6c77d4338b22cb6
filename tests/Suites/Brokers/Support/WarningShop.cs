using System.Reflection;
using System.Text.RegularExpressions;
using JasperFx;
using JasperFx.CodeGeneration;
using JasperFx.CodeGeneration.Model;
using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Wolverine;
using Wolverine.Attributes;
using Wolverine.Configuration;
using Wolverine.EntityFrameworkCore;
using Wolverine.Persistence;
using Wolverine.Persistence.Durability;
using Wolverine.Postgresql;

namespace Ccr.Brokers.Tests.Features;

/// <summary>Adds Wolverine's transaction when the handler's code is generated, as Marten's attributes do.</summary>
public sealed class AggregateAttribute : ModifyChainAttribute
{
    public override void Modify(IChain chain, GenerationRules rules, IServiceContainer container) =>
        new TransactionalAttribute().Modify(chain, rules, container);
}

public sealed class WrittenAttribute : WolverineParameterAttribute
{
    public override Variable Modify(
        IChain chain, ParameterInfo parameter, IServiceContainer container, GenerationRules rules)
    {
        new TransactionalAttribute().Modify(chain, rules, container);
        return Constant.For(0);
    }
}

/// <summary>Gives every handler Wolverine's transaction, as a package's policy may.</summary>
public sealed class LatePolicy : IChainPolicy
{
    public void Apply(IReadOnlyList<IChain> chains, GenerationRules rules, IServiceContainer container) =>
        chains.ToList().ForEach(chain => new TransactionalAttribute().Modify(chain, rules, container));
}

public sealed class PlainContext(DbContextOptions<PlainContext> options) : DbContext(options)
{
    public DbSet<Item> Items => Set<Item>();
}

public static class Ordinary
{
    public static void Handle(Plain plain, ItemsContext orders) => orders.Add(new Item(plain.Id));
}

public static class OfMethod
{
    [Aggregate]
    public static void Handle(Caught caught, ItemsContext orders) => orders.Add(new Item(caught.Id));
}

public static class OfParameter
{
    public static void Handle(Raising raising, [Written] int offset, ItemsContext orders) =>
        orders.Add(new Item(raising.Id + offset));
}

public static class WithoutUseCcr
{
    public static Insert<Item> Handle(Inserting inserting, PlainContext other) => Storage.Insert(new Item(
        inserting.Id + other.Items.Count()));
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
            case "auto":
                options.Policies.AutoApplyTransactions();
                break;
            case "policy":
                options.Policies.Add<LatePolicy>();
                break;
            case "tenants":
                store.RegisterStaticTenants(tenants => tenants.Register("first", $"{Orders};Database=stock"));
                break;
            case "ancillary":
                options.PersistMessagesWithPostgresql($"{Orders};Database=stock", "other", MessageStoreRole.Ancillary)
                    .Enroll<PlainContext>();
                break;
        }
    });

    [GeneratedRegex(@"The handler (\S+) (?:gets no Ccr transaction, because of|uses) (.*?)\.(?: |$)")]
    private static partial Regex Warning();
}
