using System.Data.Common;
using Ccr.Brokers.Tests.Features;
using Ccr.Client;
using Dapper;
using JasperFx;
using JasperFx.CodeGeneration;
using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Npgsql;
using Wolverine;
using Wolverine.Attributes;
using Wolverine.Configuration;
using Wolverine.EntityFrameworkCore;
using Wolverine.Http;
using Wolverine.Persistence;
using Wolverine.Postgresql;
using Wolverine.RDBMS;

namespace Ccr.Brokers.Tests.Support;

/// <summary>What a handler does beside Wolverine's transaction.</summary>
public enum Beside
{
    Reads,
    Writes,
    WritesSameDatabase,
    WritesInFunction,
    WritesWithNpgsql,
    WritesWithContext,
    InvokesWriter,
    WritesInRun,
    WritesDeclared,
}

public abstract record Job(int Id, Beside Does);

public sealed record AutoJob(int Id, Beside Does) : Job(Id, Does);

public sealed record MarkedJob(int Id, Beside Does) : Job(Id, Does);

public sealed record AttributeJob(int Id, Beside Does) : Job(Id, Does);

public sealed record LightJob(int Id, Beside Does) : Job(Id, Does);

public sealed record DriverJob(int Id, Beside Does) : Job(Id, Does);

public sealed record SagaJob(int Id, Beside Does) : Job(Id, Does);

public sealed record EntitySagaJob(int Id, Beside Does) : Job(Id, Does);

public sealed record StockWrite(int Id);

public sealed record Logged(int Id, bool Fails);

/// <summary>Adds Wolverine's transaction when the handler's code is generated, as Marten's attributes do.</summary>
public sealed class AggregateAttribute : ModifyChainAttribute
{
    public override void Modify(IChain chain, GenerationRules rules, IServiceContainer container) =>
        new TransactionalAttribute().Modify(chain, rules, container);
}

/// <summary>Its database is orders, but it has a driver's connection.</summary>
public sealed class DriverContext(DbContextOptions<DriverContext> options) : DbContext(options)
{
    public DbSet<Item> Items => Set<Item>();
}

public sealed class StockContext(DbContextOptions<StockContext> options) : DbContext(options)
{
    public DbSet<Item> Items => Set<Item>();
}

public sealed class SagasContext(DbContextOptions<SagasContext> options) : DbContext(options)
{
    protected override void OnModelCreating(ModelBuilder modelBuilder) =>
        modelBuilder.Entity<EntitySaga>().ToTable("sales").Ignore(saga => saga.Version)
            .Property(saga => saga.Id).HasColumnName("id").ValueGeneratedNever();
}

public sealed class StoredSaga : Saga
{
    public int Id { get; set; }

    public static async Task<(StoredSaga, AutoJob)> StartAsync(SagaJob job, GuardShop shop)
    {
        await shop.DoAsync(job);
        return (new StoredSaga { Id = job.Id }, new AutoJob(job.Id, Beside.Reads));
    }
}

public sealed class EntitySaga : Saga
{
    public int Id { get; set; }

    public static async Task<EntitySaga> StartAsync(EntitySagaJob job, GuardShop shop)
    {
        await shop.DoAsync(job);
        return new EntitySaga { Id = job.Id };
    }
}

public static class Jobs
{
    public static Task HandleAsync(AutoJob job, ItemsContext orders, GuardShop shop) => shop.DoAsync(job, orders);

    [Transactional]
    public static Task HandleAsync(MarkedJob job, ItemsContext orders, GuardShop shop) => shop.DoAsync(job, orders);

    [Aggregate]
    [NonTransactional] // so that AutoApplyTransactions skips it
    public static Task HandleAsync(AttributeJob job, ItemsContext orders, GuardShop shop) => shop.DoAsync(job, orders);

    [Transactional(Mode = TransactionMiddlewareMode.Lightweight)]
    public static Task HandleAsync(LightJob job, ItemsContext orders, GuardShop shop) => shop.DoAsync(job, orders);

    public static Task HandleAsync(DriverJob job, DriverContext orders, GuardShop shop) => shop.DoAsync(job, orders);

    [NonTransactional]
    public static Task HandleAsync(StockWrite write, GuardShop shop) => shop.WriteAsync("stock", write.Id);

    [WolverinePost("/jobs/{id}/{does}")]
    public static Task PostAsync(int id, Beside does, ItemsContext orders, GuardShop shop) =>
        shop.DoAsync(new AutoJob(id, does), orders);
}

public static class LoggedJobs
{
    public static void Handle(Logged logged, ItemsContext orders) =>
        orders.Add(new Item(logged.Fails ? throw new InvalidDataException() : logged.Id));

    public static Task AfterCommitAsync(Logged logged, GuardShop shop) => shop.WriteAsync("stock", logged.Id);

    public static Task OnExceptionAsync(InvalidDataException _, Logged logged, GuardShop shop) =>
        shop.WriteAsync("stock", logged.Id);
}

/// <summary>It has UseCcrTransactions, and keeps AutoApplyTransactions.</summary>
public sealed class GuardShop : Shop
{
    public async Task DoAsync(Job job, DbContext? orders = null)
    {
        orders?.Add(new Item(job.Id));
        await using AsyncServiceScope scope = Application.Services.CreateAsyncScope();
        StockContext stock = scope.ServiceProvider.GetRequiredService<StockContext>();
        switch (job.Does)
        {
            case Beside.Reads:
                await stock.Items.CountAsync();
                await stock.Database.ExecuteSqlAsync($"SELECT count_sales()");
                break;
            case Beside.Writes or Beside.WritesSameDatabase:
                await WriteAsync(job.Does == Beside.Writes ? "stock" : "orders", job.Id);
                break;
            case Beside.WritesInFunction:
                await stock.Database.ExecuteSqlAsync($"SELECT sell({job.Id})");
                break;
            case Beside.WritesWithNpgsql:
                await using (NpgsqlConnection lent = Ccr.OpenNpgsql("stock"))
                {
                    await lent.ExecuteAsync($"INSERT INTO sales VALUES ({job.Id})");
                }

                break;
            case Beside.WritesWithContext:
                stock.Add(new Item(job.Id));
                await stock.SaveChangesAsync();
                break;
            case Beside.InvokesWriter:
                await Application.MessageBus().InvokeAsync(new StockWrite(job.Id));
                break;
            case Beside.WritesInRun:
                await Ccr.RunAsync(_ => SellAsync("stock", job.Id));
                break;
            default:
                using (CcrAmbient.EnterNothing())
                {
                    await WriteAsync("stock", job.Id);
                }

                break;
        }
    }

    public async Task WriteAsync(string database, int id)
    {
        await using DbConnection connection = Ccr.CreateConnection(database);
        await connection.ExecuteAsync($"INSERT INTO sales VALUES ({id})");
    }

    protected override void Configure(IHostApplicationBuilder builder)
    {
        builder.Services.AddRouting().AddWolverineHttp().AddSingleton(this)
            .AddDbContextWithWolverineIntegration<ItemsContext>(one => one.UseNpgsql().UseCcr("orders"), "wolverine")
            .AddDbContextWithWolverineIntegration<SagasContext>(one => one.UseNpgsql().UseCcr("orders"), "wolverine")
            .AddDbContextWithWolverineIntegration<DriverContext>(
                one => one.UseNpgsql($"{Orders};Port={Gate.Port}"), "wolverine")
            .AddDbContext<StockContext>(one => one.UseNpgsql().UseCcr("stock"));
        builder.UseWolverine(options =>
        {
            options.ApplicationAssembly = typeof(GuardShop).Assembly;
            options.Discovery.DisableConventionalDiscovery().IncludeType(typeof(Jobs)).IncludeType(typeof(LoggedJobs))
                .IncludeType<StoredSaga>().IncludeType<EntitySaga>();
            options.AddSagaType<StoredSaga>();
            options.PersistMessagesWithPostgresql(Orders, "wolverine");
            options.UseEntityFrameworkCoreTransactions();
            options.Policies.AutoApplyTransactions();
            options.UseCcrTransactions("orders");
            options.Durability.Mode = DurabilityMode.Solo;
        });
    }

    protected override async Task StartAsync()
    {
        await Server.ExecuteAsync(
            """
            CREATE FUNCTION sell(int) RETURNS void LANGUAGE sql AS 'INSERT INTO sales VALUES ($1)';
            CREATE FUNCTION count_sales() RETURNS bigint LANGUAGE sql AS 'SELECT count(*) FROM sales'
            """,
            "stock");
        Application.MapWolverineEndpoints(
            http => http.CustomizeHttpEndpointDiscovery(one => one.Excludes.WithNameSuffix(nameof(ItemEndpoints))));
        await base.StartAsync();
    }
}
