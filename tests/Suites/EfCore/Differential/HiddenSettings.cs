using Npgsql;

namespace Ccr.EfCore.Tests;

/// <summary>Settings that no statement names: computed ones, and those of functions and of OpenNpgsql.</summary>
internal static class HiddenSettings
{
    private const string Apart = "north south - orders(sales=)";

    [Scenario(Apart)]
    public static Task A_name_from_an_expression(Shop shop) =>
        EnterAsync(shop, "SELECT set_config(format('%s.%s', 'app', lower('TENANT')), {0}, true)");

    [Scenario(Apart)]
    public static Task A_name_from_the_argument_of_a_nested_function(Shop shop) => EnterAsync(
        shop, "SELECT enter({0}, 'tenant')", """
        CREATE FUNCTION put(v text, k text) RETURNS void LANGUAGE plpgsql
            AS $$ BEGIN EXECUTE format('SET LOCAL app.%I = %L', k, v); END $$;
        CREATE FUNCTION enter(v text, k text) RETURNS void LANGUAGE sql AS $$ SELECT put(v, k) $$
        """);

    [Scenario(Apart)]
    public static Task A_body_in_BEGIN_ATOMIC(Shop shop) => EnterAsync(
        shop, "SELECT enter({0})", """
        DO $$ BEGIN EXECUTE $new$ -- Npgsql would split the definition at its semicolon
            CREATE FUNCTION enter(v text) RETURNS text BEGIN ATOMIC SELECT set_config('app.tenant', v, true); END
        $new$; END $$
        """);

    [Scenario("Asia/Tokyo Europe/Oslo orders(sales=)")]
    public static async Task A_function_sets_the_time_zone(Shop shop)
    {
        await shop.StartAsync();
        await shop.RunAsync("CREATE FUNCTION public.live(v text) RETURNS text RETURN set_config('TimeZone', v, true)");
        using TransactionScope scope = Shop.Scope();
        OrdersContext[] contexts = [shop.Orders("Asia/Tokyo"), shop.Orders("Europe/Oslo")];
        Array.ForEach(contexts, context => context.Database.OpenConnection());
        Array.ForEach(contexts, context => context.Database.ExecuteSql($"SELECT live({context.Tenant})"));
        Array.ForEach(
            contexts, context => shop.Note(context.Database.GetDbConnection().ExecuteScalar("SHOW timezone")));
    }

    [Scenario(Apart)]
    [Differs("InvalidOperationException orders(sales=)", DiffersAttribute.Tenants, "cannot find the name")]
    public static Task A_name_that_no_text_contains(Shop shop) =>
        EnterAsync(shop, "SELECT set_config(reverse('tnanet.ppa'), {0}, true)");

    /// <summary>The connection from OpenAsync sets defaults for all, but a context's tenant is no default.</summary>
    [Scenario("north - north - orders(sales=)")]
    public static async Task A_functions_tenant_beside_the_managed_connection(Shop shop)
    {
        await shop.StartAsync();
        await shop.RunAsync("CREATE FUNCTION public.enter() RETURNS void LANGUAGE sql AS 'SET app.tenant = north'");
        foreach (bool isBefore in (bool[])[true, false])
        {
            using TransactionScope scope = Shop.Scope();
            OrdersContext north = shop.Orders();
            await north.Database.OpenConnectionAsync();
            await (shop.UsesCcr && isBefore ? shop.Ccr.Open("orders").ExecuteAsync("SELECT 1") : Task.CompletedTask);
            await north.RunAsync("SELECT enter()");
            await (shop.UsesCcr && !isBefore ? shop.Ccr.Open("orders").ExecuteAsync("SELECT 1") : Task.CompletedTask);
            string? other = await TenantOfAsync(shop.Orders());
            shop.Note($"{await TenantOfAsync(north)} {other}");
        }
    }

    [Scenario("orders(north.sales=2 sales=3 south.sales=1)")]
    public static async Task OpenNpgsql_sets_a_schema_beside_open_contexts(Shop shop)
    {
        await StartWithSchemasAsync(shop);
        await Shop.CommitAsync(async () =>
        {
            OrdersContext north = shop.Orders(), neither = shop.Orders();
            await north.Database.OpenConnectionAsync();
            await neither.Database.OpenConnectionAsync();
            await using (NpgsqlConnection raw = Raw(shop))
            {
                await north.RunAsync("SET search_path = north");
                await raw.ExecuteAsync("SET search_path = south; INSERT INTO sales VALUES (1)");
            }

            await north.SellAsync(2);
            await neither.SellAsync(3);
        });
    }

    [Scenario("- - orders(sales=)")]
    public static async Task OpenNpgsql_passes_no_setting_on(Shop shop)
    {
        await shop.StartAsync();
        using TransactionScope scope = Shop.Scope();
        OrdersContext earlier = shop.Orders();
        await earlier.Database.OpenConnectionAsync();
        await using (NpgsqlConnection raw = Raw(shop))
        {
            await raw.ExecuteAsync("SET LOCAL app.tenant = north");
        }

        shop.Note(await TenantOfAsync(earlier));
        shop.Note(await TenantOfAsync(shop.Orders()));
    }

    [Scenario("orders(north.sales= sales=1,2 south.sales=)")]
    [Differs("DbUpdateException orders(north.sales= sales= south.sales=)", DiffersAttribute.Tenants,
        "until you dispose of it")]
    public static async Task A_context_while_OpenNpgsql_has_its_own_schema(Shop shop)
    {
        await StartWithSchemasAsync(shop);
        await Shop.CommitAsync(async () =>
        {
            await using NpgsqlConnection raw = Raw(shop);
            await shop.Orders().SellAsync(1);
            await raw.ExecuteAsync("SET search_path = south");
            await shop.Orders().SellAsync(2);
        });
    }

    [Scenario("orders(north.sales=2,4 sales=1,3 south.sales=)")]
    [Differs("orders(north.sales=2,3,4 sales=1 south.sales=)", DiffersAttribute.Tenants,
        "the settings of the last statement")]
    public static async Task OpenNpgsql_that_sets_nothing_works_for_the_last_context(Shop shop)
    {
        await StartWithSchemasAsync(shop);
        await Shop.CommitAsync(async () =>
        {
            await using NpgsqlConnection raw = Raw(shop);
            await raw.ExecuteAsync("INSERT INTO sales VALUES (1)");
            OrdersContext north = shop.Orders();
            await north.Database.OpenConnectionAsync();
            await north.RunAsync("SET search_path = north");
            await north.SellAsync(2);
            await raw.ExecuteAsync("INSERT INTO sales VALUES (3)");
            await north.SellAsync(4);
        });
    }

    [Scenario("orders(north.sales=1,3 sales= south.sales=2)")]
    [Differs(
        "InvalidOperationException orders(north.sales= sales= south.sales=)", DiffersAttribute.Tenants,
        "until you dispose of it")]
    public static async Task Another_schema_while_OpenNpgsql_has_set_the_one_that_the_session_had(Shop shop)
    {
        await StartWithSchemasAsync(shop);
        await Shop.CommitAsync(async () =>
        {
            OrdersContext north = shop.Orders(), south = shop.Orders();
            await north.Database.OpenConnectionAsync();
            await north.RunAsync("SET search_path = north");
            await north.SellAsync(1);
            await north.Database.CloseConnectionAsync();
            await using NpgsqlConnection raw = Raw(shop);
            await raw.ExecuteAsync("SET search_path = north");
            await south.Database.OpenConnectionAsync();
            await south.RunAsync("SET search_path = south");
            await south.SellAsync(2);
            await raw.ExecuteAsync("INSERT INTO sales VALUES (3)");
        });
    }

    [Scenario("orders(north.sales=1 sales= south.sales=2)")]
    public static async Task One_OpenNpgsql_after_the_other_for_two_schemas(Shop shop)
    {
        await StartWithSchemasAsync(shop);
        await Shop.CommitAsync(async () =>
        {
            foreach ((string schema, int sale) in ((string, int)[])[("north", 1), ("south", 2)])
            {
                OrdersContext context = shop.Orders();
                await context.Database.OpenConnectionAsync();
                await context.RunAsync($"SET search_path = {schema}");
                await using NpgsqlConnection raw = Raw(shop);
                await raw.ExecuteAsync($"SET search_path = {schema}; INSERT INTO sales VALUES ({sale})");
            }
        });
    }

    private static NpgsqlConnection Raw(Shop shop)
    {
        if (shop.UsesCcr)
        {
            return shop.Ccr.OpenNpgsql("orders");
        }

        NpgsqlConnection connection = new(shop.At("orders"));
        connection.Open();
        return connection;
    }

    private static async Task StartWithSchemasAsync(Shop shop)
    {
        await shop.StartAsync();
        await shop.RunAsync(Tenancy.Schemas);
    }

    private static Task<string?> TenantOfAsync(OrdersContext context, string name = "'app.tenant'") =>
        context.AskAsync($"coalesce(nullif(current_setting({name}, true), ''), '-')");

    /// <summary>Two contexts enter their tenants, and a third does not. None reads the name as a literal.</summary>
    private static async Task EnterAsync(Shop shop, string enter, string schema = "")
    {
        await shop.StartAsync();
        await shop.RunAsync($"SET search_path = public; {schema}");
        using TransactionScope scope = Shop.Scope();
        OrdersContext[] contexts = [shop.Orders("north"), shop.Orders("south"), shop.Orders()];
        Array.ForEach(contexts, context => context.Database.OpenConnection());
        foreach (OrdersContext context in contexts[..2])
        {
            await context.RunAsync(enter, context.Tenant);
        }

        foreach (OrdersContext context in contexts)
        {
            shop.Note(await TenantOfAsync(context, "'app' || '.tenant'"));
        }
    }
}
