using Ccr.Resources.Xa;
using Npgsql;

namespace Ccr.EfCore.Tests;

/// <summary>The ways in which EF Core chooses a database. The application's row 9 must survive each.</summary>
internal static class DatabaseChoices
{
    private const string InOther = "orders(sales=9) other(sales=1)";

    [Scenario(InOther)]
    public static Task A_later_connection_string(Shop shop) =>
        RecreateAsync(shop, options => options.UseNpgsql(shop.At("other")));

    [Scenario(InOther)]
    public static Task A_later_connection(Shop shop) =>
        RecreateAsync(shop, options => options.UseNpgsql(new NpgsqlConnection(shop.At("other")), true));

    [Scenario(InOther)]
    public static async Task A_later_data_source(Shop shop)
    {
        await using NpgsqlDataSource source = NpgsqlDataSource.Create(shop.At("other"));
        await RecreateAsync(shop, options => options.UseNpgsql(source));
    }

    [Scenario(InOther)]
    public static Task OnConfiguring(Shop shop) =>
        RecreateAsync(shop, null, context => context.Configuring = options => options.UseNpgsql(shop.At("other")));

    [Scenario(InOther)]
    public static Task SetConnectionString(Shop shop) =>
        RecreateAsync(shop, null, context => context.Database.SetConnectionString(shop.At("other")));

    [Scenario(InOther)]
    public static Task SetConnectionString_with_an_interceptor(Shop shop) => RecreateAsync(
        shop, options => options.AddInterceptors(new Interceptor()),
        context => context.Database.SetConnectionString(shop.At("other")));

    [Scenario(InOther)]
    public static Task SetDbConnection(Shop shop) => RecreateAsync(shop, null, context =>
        context.Database.SetDbConnection(new NpgsqlConnection(shop.At("other") + ";Persist Security Info=true"), true));

    [Scenario(InOther)]
    public static Task SetDbConnection_with_a_connection_of_Ccr(Shop shop) => !shop.UsesCcr
        ? SetDbConnection(shop)
        : RecreateAsync(shop, null, context =>
            context.Database.SetDbConnection(XaDatabase.PostgreSql("other", shop.At("other")).CreateConnection()));

    [Scenario(InOther)]
    public static async Task SetDbDataSource(Shop shop)
    {
        await using NpgsqlDataSource source = NpgsqlDataSource.Create(shop.At("other"));
        await RecreateAsync(shop, null, context => context.Database.SetDbDataSource(source));
    }

    [Scenario(InOther)]
    public static Task The_string_of_GetDbConnection(Shop shop) =>
        RecreateAsync(shop, null, context => context.Database.GetDbConnection().ConnectionString = shop.At("other"));

    [Scenario(InOther)]
    public static Task ConnectionCreated(Shop shop) =>
        RecreateAsync(shop, options => options.AddInterceptors(new Interceptor { Created = Redirect(shop) }));

    [Scenario(InOther)]
    public static Task ConnectionOpening(Shop shop) =>
        RecreateAsync(shop, options => options.AddInterceptors(new Interceptor { Opening = Redirect(shop) }));

    [Scenario("orders(sales=2) other(sales=1)")]
    public static async Task ConnectionCreating(Shop shop)
    {
        await shop.CreateAsync("other");
        await shop.StartAsync(options =>
            options.AddInterceptors(new Interceptor { Creating = tenant => new NpgsqlConnection(shop.At(tenant)) }));
        OrdersContext context = shop.Orders();
        context.Database.SetCommandTimeout(20); // EF Core makes its services before the tenant is known
        context.Tenant = "other";
        await context.SellAsync(1);
        await Shop.CommitAsync(() => shop.Orders("orders").SellAsync(2));
    }

    [Scenario("orders(sales=1) stock(sales=1,2)")]
    public static async Task A_later_string_for_the_same_database(Shop shop)
    {
        shop.Names = ["stock", "orders"];
        await shop.StartAsync(options => options.UseNpgsql("Timeout=20;" + shop.At("orders")));
        await shop.SellInBothAsync();
        await shop.Orders().RecreateAndSellAsync();
        await shop.Get<StockContext>().SellAsync(2);
    }

    [Scenario("orders(sales=3) other(sales=1) stock(sales=2)")]
    public static async Task A_pooled_context_changes_its_database(Shop shop)
    {
        shop.Names = ["orders", "stock"];
        shop.Builder.Services.AddPooledDbContextFactory<PooledContext>(shop.On("orders"), poolSize: 1);
        await shop.CreateAsync("other");
        await shop.StartAsync();
        await Shop.CommitAsync(() => SellAsync("other", 1));
        using (Shop.Scope())
        {
            await SellAsync("other", 7);
        }

        await Shop.CommitAsync(async () =>
        {
            await SellAsync("stock", 2);
            await SellAsync("orders", 3);
        });

        async Task SellAsync(string database, int id)
        {
            await using PooledContext context = shop.Get<IDbContextFactory<PooledContext>>().CreateDbContext();
            context.Database.SetConnectionString(shop.At(database));
            await context.SellAsync(id);
        }
    }

    [Scenario("InvalidOperationException orders(sales=)")]
    public static async Task SetConnectionString_while_open(Shop shop)
    {
        await shop.StartAsync();
        OrdersContext context = shop.Orders();
        await context.Database.OpenConnectionAsync();
        context.Database.SetConnectionString(shop.At("other"));
    }

    [Scenario("orders(sales=1)")]
    public static async Task SetConnectionString_with_Enlist_false(Shop shop)
    {
        await shop.StartAsync();
        using TransactionScope scope = Shop.Scope();
        OrdersContext audit = shop.Orders();
        audit.Database.SetConnectionString(shop.At("orders") + ";Enlist=false");
        await audit.SellAsync(1);
        await shop.Orders().SellAsync(2);
    }

    [Scenario("orders(north.sales=1 sales=)")]
    public static async Task A_later_search_path(Shop shop)
    {
        await shop.StartAsync(options => options.UseNpgsql(shop.At("orders") + ";Search Path=north"));
        await shop.RunAsync("CREATE SCHEMA north CREATE TABLE sales (id int)");
        await shop.Orders().SellAsync();
    }

    [Scenario("orders(sales=1)")]
    public static async Task ConfigureDataSource_for_types(Shop shop)
    {
        shop.ConfigureSource = source => source.EnableDynamicJson();
        await shop.StartAsync(options =>
            options.UseNpgsql(npgsql => npgsql.ConfigureDataSource(shop.ConfigureSource)));
        await shop.Orders().SellAsync();
    }

    private static Action<string, DbConnection> Redirect(Shop shop) => (tenant, connection) =>
    {
        if (connection.Database != "postgres")
        {
            connection.ConnectionString = shop.At(tenant);
        }
    };

    private static async Task RecreateAsync(
        Shop shop, Action<DbContextOptionsBuilder>? later, Action<OrdersContext>? choose = null)
    {
        await shop.CreateAsync("other");
        await shop.BuildAsync(later);
        await shop.RunAsync("INSERT INTO sales VALUES (9)");
        await shop.RunAsync("INSERT INTO sales VALUES (8)", "other");
        OrdersContext context = shop.Orders("other");
        choose?.Invoke(context);
        await context.RecreateAndSellAsync();
    }
}
