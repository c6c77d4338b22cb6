using Ccr.Client;
using Ccr.Resources.Xa;
using Microsoft.EntityFrameworkCore.Storage;
using Npgsql;

namespace Ccr.EfCore.Tests;

/// <summary>Behavior that has no counterpart on plain Npgsql.</summary>
[Collection("PostgreSQL")]
public sealed class ManagedTests(Server server)
{
    [Fact]
    public async Task A_context_gets_its_settings_back_whenever_it_opens_in_the_transaction()
    {
        await using Shop shop = await WithSchemasAsync();
        await Shop.CommitAsync(async () =>
        {
            OrdersContext north = shop.Orders(), south = shop.Orders();
            await north.RunAsync("SET LOCAL search_path = north");
            await south.RunAsync("SET LOCAL search_path = south");
            using (TransactionScope inner = Shop.Scope(TransactionScopeOption.RequiresNew))
            {
                await north.SellAsync(3);
                inner.Complete();
            }

            await north.SellAsync(1);
            await south.SellAsync(2);
        });

        Assert.Equal("orders(north.sales=1 sales=3 south.sales=2)", await shop.OutcomeAsync());
    }

    [Theory]
    [Trait("Category", "Integration")]
    [InlineData(true)]
    [InlineData(false)]
    public async Task The_managed_connection_or_an_initializer_sets_the_defaults_of_all(bool isManaged)
    {
        const string North = "SET search_path = north";
        await using Shop shop = await WithSchemasAsync(isManaged ? null : source => source
            .UsePhysicalConnectionInitializer(one => one.Execute(North), one => one.ExecuteAsync(North))
            .ConnectionStringBuilder.NoResetOnClose = true);
        await Shop.CommitAsync(async () =>
        {
            await (isManaged ? shop.Ccr.Open("orders").ExecuteAsync(North) : Task.CompletedTask);
            OrdersContext south = shop.Orders();
            await south.Database.OpenConnectionAsync();
            await south.RunAsync("SET LOCAL search_path = south");
            await shop.Orders().SellAsync(1);
            await south.SellAsync(2);
            await (isManaged
                ? shop.Ccr.Open("orders").ExecuteAsync("INSERT INTO sales VALUES (3)")
                : shop.Orders().SellAsync(3));
        });

        Assert.Equal("orders(north.sales=1,3 sales= south.sales=2)", await shop.OutcomeAsync());
    }

    [Fact]
    public async Task A_context_on_an_unknown_database_is_rejected_in_a_transaction_without_a_scope()
    {
        await using Shop shop = new(server, usesCcr: true);
        await shop.StartAsync();
        OrdersContext byString = shop.Orders(), byOptions = shop.Orders();
        byString.Database.SetConnectionString(shop.At("other"));
        byOptions.Configuring = options => options.UseNpgsql(shop.At("other"));
        await using AtomicAction action = await shop.Ccr.BeginAsync();
        using IDisposable entered = CcrAmbient.Enter(action);

        await Assert.AllAsync([byString, byOptions], async context => Assert.Contains(
            "does not manage",
            (await Assert.ThrowsAsync<InvalidOperationException>(() => context.SellAsync())).Message));
    }

    [Fact]
    public async Task An_interceptors_database_is_dropped_with_the_interceptors_server_and_login()
    {
        await using Shop shop = new(server, usesCcr: true);
        await shop.CreateAsync("other");
        await shop.BuildAsync(options => options
            .UseCcr(XaDatabase.PostgreSql("main", shop.At("orders") + ";Username=nobody"))
            .AddInterceptors(new Interceptor { Creating = tenant => new NpgsqlConnection(shop.At(tenant)) }));

        await shop.Orders("other").Database.EnsureDeletedAsync();

        Assert.Equal("orders(sales=)", await shop.OutcomeAsync());
    }

    [Fact]
    public async Task The_strategy_retries_transient_errors_up_to_its_limit_and_no_unknown_outcome()
    {
        await using Shop shop = new(server, usesCcr: true);
        await shop.BuildAsync(options =>
            options.UseNpgsql(npgsql => npgsql.EnableRetryOnFailure(2, TimeSpan.Zero, null)));
        IExecutionStrategy strategy = shop.Orders().Database.CreateExecutionStrategy();
        Exception error = new CcrManagerLostException("lost");
        int attempts = 0;

        Assert.Same(error, Assert.Throws<RetryLimitExceededException>(() => strategy.Execute(Fail)).InnerException);
        await Assert.ThrowsAsync<RetryLimitExceededException>(() => strategy.ExecuteAsync(() => Task.Run(Fail)));
        Assert.Equal(6, attempts);
        error = new TransactionInDoubtException("unknown", error);
        Assert.Throws<TransactionInDoubtException>(() => strategy.Execute(Fail));
        Assert.Equal(7, attempts);

        void Fail()
        {
            attempts++;
            throw error;
        }
    }

    [Fact]
    [Trait("Category", "Integration")]
    public async Task The_tenants_sample_prints_what_its_page_shows()
    {
        await server.Cluster.ExecuteAsync("CREATE USER shop CREATEDB IN ROLE pg_read_all_stats");
        string printed = await Programs.RunAsync(
            ThisBuild.OutputOf("Tenants", "Tenants.dll"),
            $"--ConnectionStrings:shared={server.At("tenants")};Username=shop");

        Assert.Contains(
            $"```text\n{printed}```", await File.ReadAllTextAsync(Programs.PathOf("Root") + "docs/dotnet/tenants.md"));
    }

    private async Task<Shop> WithSchemasAsync(Action<NpgsqlDataSourceBuilder>? configure = null)
    {
        Shop shop = new(server, usesCcr: true) { ConfigureSource = configure };
        await shop.StartAsync();
        await shop.RunAsync(Tenancy.Schemas);
        return shop;
    }
}
