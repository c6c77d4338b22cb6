using Microsoft.EntityFrameworkCore.Design;
using Microsoft.Extensions.Hosting;
using Npgsql;
using Respawn;

namespace Ccr.EfCore.Tests;

/// <summary>Test fixtures, migration tools and Aspire.</summary>
internal static class Tools
{
    [Scenario("False True orders(sales=2)")]
    public static async Task EnsureCreated_after_the_schema_was_dropped(Shop shop)
    {
        await shop.StartAsync();
        await Shop.CommitAsync(() => shop.Orders().SellAsync(1));
        shop.Note(shop.Orders().Database.EnsureCreated());
        await shop.RunAsync("DROP SCHEMA public CASCADE; CREATE SCHEMA public");
        shop.Note(await shop.Orders().Database.EnsureCreatedAsync());
        await shop.Orders().SellAsync(2);
    }

    [Scenario("orders(sales=3) stock(sales=1,2,3)")]
    public static async Task Respawn_on_the_contexts_connection_string(Shop shop)
    {
        shop.Names = ["orders", "stock"];
        shop.ConfigureSource = source => source.ConnectionStringBuilder.PersistSecurityInfo = true;
        await shop.StartAsync();
        await using NpgsqlConnection connection = new(shop.Orders().Database.GetConnectionString());
        await connection.OpenAsync();
        Respawner respawner = await Respawner.CreateAsync(connection);
        for (int id = 1; id <= 3; id++)
        {
            await respawner.ResetAsync(connection);
            await shop.SellInBothAsync(id);
        }
    }

    [Scenario("orders(sales=1) stock(sales=1) orders(sales=2) stock(sales=2) orders(sales=)")]
    public static async Task Parallel_hosts_seed_before_they_run(Shop shop)
    {
        await shop.StartAsync();
        Array.ForEach(await Task.WhenAll(SeedAsync(1), SeedAsync(2)), shop.Note);

        async Task<string> SeedAsync(int id)
        {
            await using Shop own = new(shop.Server, shop.UsesCcr) { Names = ["orders", "stock"] };
            await own.BuildAsync();
            await own.SellInBothAsync(id);
            return await own.OutcomeAsync();
        }
    }

    /// <summary>PostgreSQL cannot prepare a transaction that has notified, so this commits in one phase.</summary>
    [Scenario("FormatException orders(sales=) test(sales=1)")]
    public static async Task A_replaced_context_in_RunAsync(Shop shop)
    {
        await shop.CreateAsync("test");
        await shop.StartAsync(options => options.UseNpgsql(shop.At("test")));
        await shop.TransactAsync(() => shop.Orders().RunAsync("INSERT INTO sales VALUES (1); NOTIFY sold"));
        await shop.TransactAsync(async () =>
        {
            await shop.Orders().SellAsync(2);
            throw new FormatException();
        });
    }

    [Scenario("first(sales=1) orders(sales=) second(sales=1)")]
    public static async Task Two_replaced_contexts_in_RunAsync(Shop shop)
    {
        await shop.CreateAsync("first");
        await shop.CreateAsync("second");
        shop.Builder.Configuration["Ccr:AcceptedRisks"] = "commits-without-recovery";
        await shop.StartAsync();
        await shop.TransactAsync(async () =>
        {
            foreach (OrdersContext context in (OrdersContext[])[shop.Orders("first"), shop.Orders("second")])
            {
                context.Configuring = options => options.UseNpgsql(shop.At(context.Tenant));
                await context.SellAsync();
            }
        });
    }

    [Scenario("2 orders(sales=) test(sales=2)")]
    public static async Task RunAsync_retries_a_replaced_context(Shop shop)
    {
        await shop.CreateAsync("test");
        await shop.StartAsync(options => options.UseNpgsql(shop.At("test")));
        int attempts = shop.UsesCcr ? 0 : 1; // a scope does not retry
        await shop.TransactAsync(async () =>
        {
            await shop.Orders().SellAsync(++attempts);
            await shop.Orders().RunAsync(attempts == 1 ? "DO 'BEGIN RAISE serialization_failure; END'" : "SELECT 1");
        });
        shop.Note(attempts);
    }

    [Scenario("2 orders(sales=2)")]
    public static async Task Aspire_retries_a_scope_whose_session_was_ended(Shop shop)
    {
        await StartWithAspireAsync(shop);
        int attempts = 0;
        await shop.Get<PooledContext>().Database.CreateExecutionStrategy()
            .ExecuteAsync(() => Shop.CommitAsync(SellAsync));
        shop.Note(attempts);

        async Task SellAsync()
        {
            PooledContext context = shop.Get<PooledContext>();
            await context.SellAsync(++attempts);
            await context.RunAsync("SELECT pg_terminate_backend(pg_backend_pid()) WHERE {0} = 1", attempts);
        }
    }

    [Scenario("orders(sales=1,2)", IsLong = true)]
    public static async Task Aspire_retries_a_scope_until_the_server_is_back(Shop shop)
    {
        await StartWithAspireAsync(shop);
        await shop.Get<PooledContext>().SellAsync(1);
        await shop.Server.Cluster.StopAsync();
        Lazy<Task> restart = new(shop.Server.Cluster.StartAsync);
        try
        {
            int attempts = 0;
            await shop.Get<PooledContext>().Database.CreateExecutionStrategy().ExecuteAsync(async () =>
            {
                await (++attempts == 3 ? restart.Value : Task.CompletedTask);
                await Shop.CommitAsync(() => shop.Get<PooledContext>().SellAsync(2));
            });
        }
        finally
        {
            await restart.Value;
        }
    }

    [Scenario("orders(sales=) staging(returns=5)", IsLong = true)]
    public static async Task Dotnet_ef_database_update_with_a_connection(Shop shop)
    {
        await shop.CreateAsync("orders");
        await Programs.RunAsync(
            "exec", "--roll-forward", "Major", Programs.EfTool,
            "database", "update", "--connection", shop.At("staging"), "--context", nameof(OrdersContext),
            "--project", Path.Combine(Programs.PathOf("Root"), "tests/Suites/EfCore"), "--no-build",
            "--configuration", new DirectoryInfo(AppContext.BaseDirectory).Name,
            "--", shop.At("orders"), $"{shop.UsesCcr}");
    }

    private static Task StartWithAspireAsync(Shop shop)
    {
        shop.Builder.Configuration["ConnectionStrings:orders"] = shop.At("orders");
        shop.Builder.AddNpgsqlDbContext<PooledContext>("orders");
        shop.Builder.Services.ConfigureDbContext<PooledContext>(shop.On("orders"));
        return shop.StartAsync();
    }

    /// <summary>The context as dotnet ef gets it: from a container that is never started.</summary>
    internal sealed class DesignTime : IDesignTimeDbContextFactory<OrdersContext>
    {
        public OrdersContext CreateDbContext(string[] args) => new ServiceCollection()
            .AddCcr(ccr => ccr.AddPostgreSql("orders", args[0]))
            .AddDbContext<OrdersContext>((services, options) => _ = bool.Parse(args[1])
                ? options.UseNpgsql().UseCcr(services.GetRequiredService<CcrRuntime>().Database("orders"))
                : options.UseNpgsql(args[0]))
            .BuildServiceProvider().GetRequiredService<OrdersContext>();
    }
}
