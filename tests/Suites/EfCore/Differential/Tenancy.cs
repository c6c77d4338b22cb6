using Ccr.Resources.Xa;
using Npgsql;

namespace Ccr.EfCore.Tests;

/// <summary>One scope works for two tenants, who have a database, a schema or rows each.</summary>
internal static class Tenancy
{
    public const string Schemas =
        "CREATE SCHEMA north CREATE TABLE sales (id int); CREATE SCHEMA south CREATE TABLE sales (id int)";

    private const string InSchemas = "2 1 1 orders(north.sales=1,4 sales=3 south.sales=2)";
    private const string InRows = "2 1 4 orders(sales=1:north,2:south,3:,4:north)";
    private const string Policy = """
        ALTER TABLE sales ADD tenant text DEFAULT nullif(current_setting('app.tenant', true), ''),
            ENABLE ROW LEVEL SECURITY;
        CREATE POLICY own ON sales USING (tenant = current_setting('app.tenant'));
        GRANT ALL ON sales TO PUBLIC;
        CREATE FUNCTION public.enter(name text) RETURNS text LANGUAGE sql
            AS $$ SELECT set_config('role', name, true); SELECT set_config('app.' || 'tenant', name, true) $$
        """;

    [Scenario(InSchemas)]
    public static Task SET_search_path(Shop shop) =>
        InterleaveAsync(shop, Schemas, context => context.RunAsync($"SET search_path = {context.Tenant}"));

    [Scenario(InSchemas)]
    public static Task SET_LOCAL_SCHEMA_in_a_batch(Shop shop) => InterleaveAsync(shop, Schemas, context =>
    {
        using DbBatch batch = context.Database.GetDbConnection().CreateBatch();
        batch.BatchCommands.Add(new NpgsqlBatchCommand($"/* tenant */ set local schema '{context.Tenant}'"));
        return Task.FromResult(batch.ExecuteNonQuery());
    });

    [Scenario(InRows)]
    public static Task A_role_and_a_custom_setting(Shop shop) => InterleaveAsync(shop, Policy, context =>
        context.RunAsync($"SET ROLE {context.Tenant}; SET app.tenant = {context.Tenant}"));

    [Scenario(InRows)]
    public static Task Set_config_with_parameters(Shop shop) => InterleaveAsync(shop, Policy, context =>
        context.RunAsync(
            "SELECT set_config({0}, {1}, false), set_config('role', {1}, true)", "app.tenant", context.Tenant));

    [Scenario(InRows)]
    public static Task A_function_sets_the_tenant(Shop shop) =>
        InterleaveAsync(shop, Policy, context => context.RunAsync("SELECT enter({0})", context.Tenant));

    [Scenario("north north orders(sales=)")]
    public static async Task Settings_with_computed_names(Shop shop)
    {
        await shop.StartAsync();
        await shop.RunAsync("""
            SET search_path = public;
            CREATE FUNCTION put(k text, v text) RETURNS text LANGUAGE sql AS $$ SELECT set_config(k, v, true) $$;
            CREATE FUNCTION get(k text) RETURNS text LANGUAGE sql AS $$ SELECT current_setting('ctx.' || k) $$;
            CREATE POLICY own ON sales USING (get('customer') = 'north');
            CREATE VIEW office AS SELECT current_setting('org.office')
            """);
        using TransactionScope scope = Shop.Scope();
        OrdersContext[] contexts = [shop.Orders("north"), shop.Orders("south")];
        foreach (OrdersContext one in contexts)
        {
            await one.Database.OpenConnectionAsync();
            await one.RunAsync("SELECT put('ctx.customer', {0}), put('org.office', {0})", one.Tenant);
        }

        shop.Note(await contexts[0].AskAsync("get('customer')"));
        shop.Note(await contexts[0].AskAsync("TABLE office"));
    }

    [Scenario("orders(north.sales=1,2,3,4,5,6 sales= south.sales=11,12,13,14,15,16)")]
    public static async Task An_interceptor_with_parallel_contexts(Shop shop)
    {
        await shop.StartAsync(options =>
            options.AddInterceptors(new Interceptor { SqlWhenOpened = tenant => $"SET search_path = {tenant}" }));
        await shop.RunAsync(Schemas);
        for (int id = 1; id <= 6; id++)
        {
            await Shop.CommitAsync(() =>
                Task.WhenAll(shop.Orders("north").SellAsync(id), shop.Orders("south").SellAsync(10 + id)));
        }
    }

    [Scenario("orders(north.sales= sales=1,2 south.sales=)")]
    [Differs("orders(north.sales=1 sales=2 south.sales=)", DiffersAttribute.Tenants, "for the whole transaction")]
    public static async Task A_closed_connections_local_setting_lasts_until_the_scope_ends(Shop shop)
    {
        await shop.StartAsync();
        await shop.RunAsync(Schemas);
        await Shop.CommitAsync(async () =>
        {
            await shop.Orders().RunAsync("SET LOCAL search_path = north");
            await shop.Orders().SellAsync(1);
        });
        await Shop.CommitAsync(() => shop.Orders().SellAsync(2));
    }

    [Scenario("orders(north.sales= sales=1 south.sales=)")]
    public static async Task A_closed_connection_passes_no_other_setting_on(Shop shop)
    {
        await shop.StartAsync();
        await shop.RunAsync(Schemas);
        await Shop.CommitAsync(async () =>
        {
            await shop.Orders().RunAsync("SET search_path = north");
            await shop.Orders().SellAsync(1);
        });
    }

    /// <summary>Three open connections change and read settings in a random order.</summary>
    [Scenario("orders(sales=)")]
    public static async Task Random_settings(Shop shop)
    {
        await shop.StartAsync();
        using TransactionScope scope = Shop.Scope();
        OrdersContext[] contexts = [shop.Orders(), shop.Orders(), shop.Orders()];
        Array.ForEach(contexts, context => context.Database.OpenConnection());
        Dictionary<string, string> defaults = new()
        {
            ["app.a"] = "",
            ["app.b"] = "",
            ["role"] = "none",
            ["search_path"] = "no_schema,public", // that of the tests' servers
        };
        Array.ForEach(contexts, context => context.Database.ExecuteSqlRaw(
            "RESET app.a; RESET app.b; RESET role; RESET search_path")); // or it would get another one's SET LOCAL
        Dictionary<(OrdersContext, string), string> expected = [];
        Random random = TestSeed.Random(1);
        for (int step = 0; step < 300; step++)
        {
            OrdersContext context = contexts[random.Next(3)];
            string name = defaults.Keys.ElementAt(random.Next(4)), value = random.Next(2) == 0 ? "north" : "south";
            string now = expected.GetValueOrDefault((context, name), defaults[name]);
            Assert.Equal(now, await context.AskAsync($"coalesce(current_setting('{name}', true), '')"));
            (string sql, expected[(context, name)]) = random.Next(5) switch
            {
                0 => ($"SET {name} = {value}", value),
                1 => ($"SELECT set_config('{name}', '{value}', true)", value),
                2 => ($"RESET {name}", defaults[name]),
                3 => ($"SAVEPOINT s; SET LOCAL {name} TO {value}; ROLLBACK TO s", now),
                _ => ("SELECT 1", now),
            };
            await context.RunAsync(sql);
        }
    }

    [Scenario("north(sales=1) orders(sales=) south(sales=1)")]
    public static async Task A_database_for_each_tenant_beside_another_host(Shop shop)
    {
        await using Shop neighbor = new(shop.Server, shop.UsesCcr);
        await neighbor.StartAsync();
        await shop.StartAsync();
        OrdersContext[] tenants = [shop.Orders("north"), shop.Orders("south")];
        foreach (OrdersContext one in tenants)
        {
            one.Configuring = options => _ = shop.UsesCcr
                ? options.UseCcr(XaDatabase.PostgreSql(one.Tenant, shop.At(one.Tenant)))
                : options.UseNpgsql(shop.At(one.Tenant));
            await one.Database.EnsureCreatedAsync();
        }

        await Shop.CommitAsync(async () =>
        {
            await tenants[0].SellAsync();
            await tenants[1].SellAsync();
        });
    }

    /// <summary>The third context sets nothing. The notes are the rows that each one sees.</summary>
    private static async Task InterleaveAsync(Shop shop, string schema, Func<OrdersContext, Task> enter)
    {
        await shop.StartAsync();
        await shop.RunAsync(schema);
        await Shop.CommitAsync(async () =>
        {
            OrdersContext[] contexts = [shop.Orders("north"), shop.Orders("south"), shop.Orders()];
            foreach (OrdersContext tenant in contexts[..2])
            {
                await tenant.Database.OpenConnectionAsync();
                await enter(tenant);
            }

            for (int id = 1; id <= 4; id++)
            {
                await contexts[(id - 1) % 3].SellAsync(id);
            }

            Array.ForEach(contexts[..2], tenant => shop.Note(tenant.Set<Sale>().Count()));
        });
        shop.Note(await shop.Orders().Set<Sale>().CountAsync());
    }
}
