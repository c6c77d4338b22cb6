using System.Collections.Concurrent;
using System.ComponentModel.DataAnnotations.Schema;
using System.Data;
using Dapper;
using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Wolverine;
using Wolverine.Attributes;
using Wolverine.EntityFrameworkCore;
using Wolverine.Http;
using Wolverine.Persistence;
using Wolverine.Postgresql;
using Wolverine.RDBMS;

namespace Ccr.Brokers.Tests.Features;

[Table("sales")]
public sealed class Item(int id)
{
    [Column("id")]
    [DatabaseGenerated(DatabaseGeneratedOption.None)]
    public int Id { get; set; } = id;

    [NotMapped]
    public List<object> Events { get; } = [];
}

public interface IItems
{
    DbSet<Item> Items { get; }
}

public sealed class ItemsContext(DbContextOptions<ItemsContext> options) : DbContext(options), IItems
{
    public DbSet<Item> Items => Set<Item>();
}

public sealed record Note(int Id, string Text);

public sealed record Plain(int Id);

public sealed record Caught(int Id);

public sealed record Raising(int Id);

public sealed record Inserting(int Id);

public sealed record Abstracted(int Id);

public sealed record Batched(int Id);

public sealed record Rescheduling(int Id);

public sealed record Scheduling(int Id);

public sealed record Committing(int Id);

public sealed record Repeated(int Id);

public sealed record Configured(int Id);

public sealed record Local(int Id);

public sealed record Starting(int Id);

public sealed record Finishing(int Id);

/// <summary>It leaves the rows to a handler. A negative ID fails its start.</summary>
public sealed class Purchase : Saga
{
    public int Id { get; set; }

    public static (Purchase, Finishing) Start(Starting starting) => starting.Id < 0
        ? throw new InvalidDataException("No such purchase")
        : (new Purchase { Id = starting.Id }, new Finishing(starting.Id));

    public Plain Handle(Finishing finishing)
    {
        MarkCompleted();
        return new Plain(finishing.Id);
    }
}

public static class ItemEndpoints
{
    [WolverinePost("/own/{id}")]
    [Transactional]
    [EmptyResponse]
    public static Note Own(int id, ItemsContext orders) => new(orders.Add(new Item(id)).Entity.Id, "sent");

    [WolverinePost("/invoked/{id}")]
    public static Task InvokedAsync(int id, IMessageBus bus) => bus.InvokeAsync(new Plain(id));

    [WolverinePost("/unsaved/{id}")]
    public static void Unsaved(int id, ItemsContext orders) => orders.Add(new Item(id));

    [WolverineGet("/count")]
    [NonTransactional]
    public static Task<int> CountAsync(ItemsContext orders) => orders.Items.CountAsync();
}

public static class CatchingMiddleware
{
    public static void OnException(InvalidDataException error, FeatureShop shop) => shop.Calls.Enqueue(error.Message);
}

/// <summary>A negative ID violates a constraint in orders.</summary>
public static class Work
{
    public static Task HandleAsync(Note note, FeatureShop shop) => shop.ArriveAsync(note.Id, note.Text);

    public static Note Handle(Plain plain, ItemsContext orders) =>
        new(orders.Add(new Item(plain.Id)).Entity.Id, "sent");

    public static async Task HandleAsync(Caught caught, ItemsContext orders)
    {
        await orders.Database.ExecuteSqlAsync($"INSERT INTO sales VALUES ({caught.Id})");
        throw new InvalidDataException($"caught {caught.Id}");
    }

    public static void Handle(Raising raising, ItemsContext orders) =>
        orders.Add(new Item(raising.Id) { Events = { new Note(raising.Id, "event") } });

    public static async Task<Insert<Item>> HandleAsync(Inserting inserting, FeatureShop shop)
    {
        await (shop.UsesCcr ? shop.SellAsync("stock", inserting.Id) : shop.SellApartAsync(inserting.Id));
        return Storage.Insert(new Item(inserting.Id));
    }

    public static void Handle(Abstracted abstracted, IItems orders) => orders.Items.Add(new Item(abstracted.Id));

    public static void Handle(Batched[] batch, ItemsContext orders, FeatureShop shop)
    {
        orders.AddRange(batch.Select(one => new Item(one.Id)));
        if (shop.UsesCcr)
        {
            shop.Ccr.AfterCommit(async () => shop.Calls.Enqueue("unhandled " + await shop.Server.ScalarAsync(
                "SELECT count(*) FROM wolverine.wolverine_incoming_envelopes WHERE status <> 'Handled'", "orders")));
        }
    }

    public static async Task HandleAsync(Rescheduling later, IMessageContext context, FeatureShop shop)
    {
        if (shop.Calls.Contains($"early {later.Id}"))
        {
            await context.PublishAsync(new Plain(later.Id));
            return;
        }

        shop.Calls.Enqueue($"early {later.Id}");
        await context.ReScheduleCurrentAsync(DateTimeOffset.UtcNow.AddSeconds(1));
    }

    public static async Task HandleAsync(Scheduling scheduling, ItemsContext orders, IMessageBus bus)
    {
        orders.Add(new Item(scheduling.Id));
        await bus.ScheduleAsync(new Note(scheduling.Id, "scheduled"), TimeSpan.FromMilliseconds(500));
    }

    [Idempotent]
    public static void Handle(Repeated repeated, ItemsContext orders) => orders.Add(new Item(repeated.Id));

    [MessageTimeout(300)]
    [CcrTransaction(IsolationLevel = IsolationLevel.Serializable)]
    public static async Task HandleAsync(Configured configured, FeatureShop shop)
    {
        await Task.Delay(TimeSpan.FromSeconds(configured.Id));
        shop.Calls.Enqueue(await (await shop.Ccr.OpenAsync("orders")).QuerySingleAsync<string>(
            "SHOW transaction_isolation"));
    }

    [Transactional]
    public static void Handle(Local local, ItemsContext orders) => orders.Add(new Item(local.Id));
}

public static class CommitWork
{
    public static void Handle(Committing committing, ItemsContext orders) => orders.Add(new Item(committing.Id));

    public static Task AfterCommitAsync(Committing committing, FeatureShop shop) =>
        shop.ArriveAsync(committing.Id, "after");
}

/// <summary>The same handlers run in Ccr's transaction, or in Wolverine's own.</summary>
public class FeatureShop : Shop
{
    public virtual bool UsesCcr => true;

    public ConcurrentQueue<string> Calls { get; } = [];

    /// <summary>What a second database should have if it were part of the transaction.</summary>
    public Task SellApartAsync(int id) =>
        id < 0 ? Task.CompletedTask : Server.ExecuteAsync($"INSERT INTO sales VALUES ({id})", "stock");

    protected override CcrBuilder Declare(CcrBuilder ccr) => UsesCcr ? ccr : ccr.AllowWolverineOutside();

    protected override void Configure(IHostApplicationBuilder builder)
    {
        builder.Services.AddRouting().AddWolverineHttp().AddSingleton<FeatureShop>(this)
            .AddScoped<IItems, ItemsContext>()
            .AddDbContextWithWolverineIntegration<ItemsContext>(
                (provider, options) => _ = !UsesCcr ? options.UseNpgsql(Orders)
                    : options.UseNpgsql().UseCcr(provider.GetRequiredService<CcrRuntime>().Database("orders")),
                "wolverine");
        builder.UseWolverine(options =>
        {
            options.ApplicationAssembly = typeof(FeatureShop).Assembly;
            options.Discovery.DisableConventionalDiscovery().IncludeType(typeof(Work)).IncludeType(typeof(CommitWork));
            options.Discovery.IncludeType<Purchase>();
            options.AddSagaType<Purchase>();
            options.PersistMessagesWithPostgresql(Orders, "wolverine");
            options.UseEntityFrameworkCoreTransactions().WithDbContextAbstraction<IItems, ItemsContext>();
            options.PublishDomainEventsFromEntityFrameworkCore<Item>(item => item.Events);
            options.Policies.AddMiddleware(typeof(CatchingMiddleware), chain => chain.MessageType == typeof(Caught));
            options.Policies.ConfigureConventionalLocalRouting().CustomizeQueues((_, queue) => queue.UseDurableInbox());
            options.LocalQueue("first").BufferedInMemory();
            options.LocalQueue("second").BufferedInMemory();
            options.BatchMessagesOf<Batched>(batch => batch.BatchSize = 3).UseDurableInbox();
            (options.Durability.Mode, options.Durability.ScheduledJobPollingTime) =
                (DurabilityMode.Solo, TimeSpan.FromMilliseconds(300));
            options.Durability.ScheduledJobFirstExecution = TimeSpan.FromMilliseconds(300);
            if (UsesCcr)
            {
                options.UseCcrTransactions("orders");
            }
            else
            {
                options.Policies.AutoApplyTransactions();
            }
        });
    }

    protected override async Task StartAsync()
    {
        await Server.ExecuteAsync("ALTER TABLE sales ADD CHECK (id > 0)", "orders");
        Application.MapWolverineEndpoints(
            http => http.CustomizeHttpEndpointDiscovery(one => one.Excludes.WithNameSuffix(nameof(Support.Jobs))));
        await base.StartAsync();
    }
}

public sealed class OwnTransactionShop : FeatureShop
{
    public override bool UsesCcr => false;
}
