namespace Ccr.EfCore.Tests;

/// <summary>A connection stays open while scopes begin and end. With Ccr it gets another session each time.</summary>
internal static class SessionChanges
{
    private const string InNorth = "orders(north.sales=1,2,3,4 sales=5 south.sales=)";
    private const string Tenant = "coalesce(current_setting('app.tenant', true), '-')";

    [Scenario(InNorth)]
    public static Task A_setting_after_its_scope(Shop shop) =>
        StayOpenAsync(shop, context => context.RunAsync("SET search_path = south; SET search_path = north"));

    [Scenario(InNorth)]
    public static Task Set_config_after_its_scope(Shop shop) => StayOpenAsync(shop, context =>
        context.RunAsync("SELECT set_config('search_path', {0}, false), set_config('app.a', 'b', true)", "north"));

    [Scenario("orders(north.sales=1,2,3 sales= south.sales=)")]
    public static async Task A_setting_from_before_the_scope(Shop shop)
    {
        OrdersContext context = await StartAsync(shop);
        await context.Database.OpenConnectionAsync();
        await context.RunAsync("SET search_path = north");
        await Shop.CommitAsync(() => context.SellAsync(1));
        await context.SellAsync(2);
        await Shop.CommitAsync(() => context.SellAsync(3));
    }

    [Scenario("orders(north.sales=1 sales=2 south.sales=)")]
    public static async Task A_setting_from_before_EnlistTransaction(Shop shop)
    {
        DbConnection connection = (await StartAsync(shop)).Database.GetDbConnection();
        await connection.OpenAsync();
        await connection.ExecuteAsync("SET search_path = north");
        await Shop.CommitAsync(async () =>
        {
            connection.EnlistTransaction(Transaction.Current);
            await shop.Orders().SellAsync(2);
            await connection.ExecuteAsync("INSERT INTO sales VALUES (1)");
        });
    }

    [Scenario("orders(north.sales=1 sales=2,3,4 south.sales=)")]
    public static async Task Local_rolled_back_and_closed_settings_do_not_last(Shop shop)
    {
        OrdersContext context = await StartAsync(shop);
        await Shop.CommitAsync(async () =>
        {
            await context.Database.OpenConnectionAsync();
            await context.RunAsync("SET LOCAL search_path = north; SELECT 'x; SET search_path = south'");
            await context.RunAsync("UPDATE sales -- all\n SET id = id + 100");
            await context.SellAsync(1);
        });
        await context.SellAsync(2);
        using (Shop.Scope())
        {
            await context.RunAsync("SET search_path = south");
        }

        await context.SellAsync(3);
        await Shop.CommitAsync(() => context.RunAsync("SET search_path = south"));
        await context.Database.CloseConnectionAsync();
        await context.SellAsync(4);
    }

    [Scenario("orders(north.sales=1 sales=2 south.sales=)")]
    public static async Task An_interceptors_setting_reaches_Dapper_until_CloseConnection(Shop shop)
    {
        await shop.StartAsync(options =>
            options.AddInterceptors(new Interceptor { SqlWhenOpened = tenant => $"SET search_path = {tenant}" }));
        await shop.RunAsync(Tenancy.Schemas);
        OrdersContext context = shop.Orders("north");
        await Shop.CommitAsync(() => context.Database.OpenConnectionAsync());
        await context.Database.GetDbConnection().ExecuteAsync("INSERT INTO sales VALUES (1)");
        await context.Database.CloseConnectionAsync();
        await context.Database.GetDbConnection().ExecuteAsync("INSERT INTO sales VALUES (2)");
    }

    [Scenario("north - orders(sales=)")]
    public static async Task A_pooled_context_passes_no_setting_on(Shop shop)
    {
        shop.Builder.Services.AddPooledDbContextFactory<PooledContext>(shop.On("orders"), poolSize: 1);
        await shop.StartAsync();
        IDbContextFactory<PooledContext> factory = shop.Get<IDbContextFactory<PooledContext>>();
        await using (PooledContext first = await factory.CreateDbContextAsync())
        {
            DbConnection connection = first.Database.GetDbConnection();
            await Shop.CommitAsync(async () =>
            {
                await connection.OpenAsync();
                await connection.ExecuteAsync("SET app.tenant = north");
            });
            await (shop.UsesCcr ? connection.OpenAsync() : Task.CompletedTask);
            shop.Note(await first.AskAsync(Tenant));
        }

        await using PooledContext next = await factory.CreateDbContextAsync();
        shop.Note(await next.AskAsync($"CASE {Tenant} WHEN 'north' THEN 'north' ELSE '-' END"));
    }

    [Scenario("north north north orders(sales=)")]
    public static Task A_functions_setting_after_its_scope(Shop shop) => SetAgainAsync(shop, "SELECT enter(false)");

    [Scenario("north north north orders(sales=)")]
    public static Task A_computed_value_after_its_scope(Shop shop) =>
        SetAgainAsync(shop, "SELECT set_config('app.tenant', lower('NORTH'), false)");

    [Scenario("north north north orders(sales=)")]
    public static Task A_blocks_setting_after_its_scope(Shop shop) =>
        SetAgainAsync(shop, "DO $$ BEGIN SET app.tenant = north; END $$");

    [Scenario("north   orders(sales=)")]
    public static Task A_functions_setting_that_an_argument_makes_local(Shop shop) =>
        SetAgainAsync(shop, "SELECT enter(true)");

    [Scenario("orders(sales=1,2)")]
    public static async Task A_function_that_leaves_no_setting(Shop shop)
    {
        await shop.StartAsync();
        await shop.RunAsync("""
            CREATE FUNCTION public.touch() RETURNS void LANGUAGE plpgsql AS $$ BEGIN
                PERFORM set_config('app.flag', 'on', true);
                EXECUTE 'UPDATE sales ' || 'SET id = id';
                EXECUTE 'UPDATE sales ' || 'SET ' || 'id = id';
            END $$
            """);
        OrdersContext context = shop.Orders();
        await context.Database.OpenConnectionAsync();
        await context.RunAsync("SELECT touch()");
        await Shop.CommitAsync(async () =>
        {
            await context.RunAsync("SELECT touch()");
            await shop.Orders().SellAsync(1);
        });
        await context.SellAsync(2);
    }

    [Scenario("orders(sales=1,2)")]
    public static async Task A_functions_setting_from_before_the_scope(Shop shop)
    {
        await shop.StartAsync();
        await shop.RunAsync("CREATE FUNCTION public.enter() RETURNS void LANGUAGE sql AS 'SET app.tenant = north'");
        foreach ((int id, string sql) in new[] { (1, "SELECT 2"), (2, "SELECT enter()") })
        {
            OrdersContext context = shop.Orders();
            await context.Database.OpenConnectionAsync();
            await context.RunAsync(sql);
            await Shop.CommitAsync(() => context.SellAsync(id));
        }
    }

    [Scenario("north north north orders(sales=)")]
    [Differs("north rejected north orders(sales=)", DiffersAttribute.Tenants, "until you make the setting again")]
    public static Task A_computed_name_after_its_scope(Shop shop) =>
        SetAgainAsync(shop, "SELECT set_config('app.' || 'tenant', 'north', false)");

    private static async Task<OrdersContext> StartAsync(Shop shop)
    {
        await shop.StartAsync();
        await shop.RunAsync(Tenancy.Schemas);
        return shop.Orders();
    }

    /// <summary>Dapper opens and closes a connection that it finds closed. EF Core only opens it.</summary>
    private static async Task StayOpenAsync(Shop shop, Func<OrdersContext, Task> enter)
    {
        OrdersContext context = await StartAsync(shop);
        await Shop.CommitAsync(async () =>
        {
            await context.Database.OpenConnectionAsync();
            await enter(context);
        });
        await context.Database.GetDbConnection().ExecuteAsync("INSERT INTO sales VALUES (1)");
        context.Database.GetDbConnection().Execute("INSERT INTO sales VALUES (2)");
        await context.SellAsync(3);
        await Shop.CommitAsync(() => context.SellAsync(4));
        await context.Database.CloseConnectionAsync();
        await context.SellAsync(5);
    }

    private static async Task SetAgainAsync(Shop shop, string sql)
    {
        await shop.StartAsync();
        await shop.RunAsync("CREATE FUNCTION public.enter(local bool) RETURNS text LANGUAGE sql "
            + "AS $$ SELECT set_config('app.tenant', 'north', local) $$");
        OrdersContext context = shop.Orders();
        await Shop.CommitAsync(async () =>
        {
            await context.Database.OpenConnectionAsync();
            await context.RunAsync(sql);
            await NoteAsync();
        });
        await NoteAsync();
        await context.RunAsync(sql);
        await NoteAsync();

        async Task NoteAsync()
        {
            try
            {
                shop.Note(await context.AskAsync(Tenant));
            }
            catch (InvalidOperationException e) when (e.Message.Contains("Set it again", StringComparison.Ordinal))
            {
                shop.Note("rejected");
            }
        }
    }
}
