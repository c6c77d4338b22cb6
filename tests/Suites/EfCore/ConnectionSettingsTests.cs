using System.Data.Common;
using System.Transactions;
using Dapper;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Storage;
using Npgsql;
using Npgsql.EntityFrameworkCore.PostgreSQL;

namespace Ccr.EfCore.Tests;

/// <summary>The roles, settings, strings and driver's classes that a program sees on its connections.</summary>
[Collection("PostgreSQL")]
[Trait("Category", "Integration")]
public sealed class ConnectionSettingsTests(Server server)
{
    private const string Who = "SELECT current_user || '/' || coalesce(current_setting('app.tenant', true), '')";
    private const int Notice = 1010;

    [Theory]
    [InlineData("SET LOCAL ROLE {0}", "north/")]
    [InlineData("SELECT set_config('app.tenant', '{0}', true)", "guarded/north")]
    [InlineData("SELECT enter('{0}')", "north/north")]
    [InlineData("DO $$ BEGIN SET LOCAL ROLE {0}; END $$", "north/")]
    public async Task A_connection_without_a_value_gets_the_transactions_local_setting(string sql, string expected)
    {
        await using Shop shop = await StartAsync();
        using TransactionScope scope = Shop.Scope();
        await using DbConnection work = await OpenAsync(shop, sql.Replace("{0}", "north"));

        Assert.Equal(expected, await AskAsync(shop));
        Assert.Equal(expected, await AskAsync(shop, "SET LOCAL statement_timeout = 9000; "));
        await work.ExecuteAsync(sql.Replace("{0}", "south"));
        Assert.Equal(expected.Replace("north", "south"), await AskAsync(shop));
        Assert.Contains(Notice, shop.Warnings);
    }

    [Fact]
    public async Task Connections_that_each_set_their_own_tenant_keep_it_without_a_warning()
    {
        await using Shop shop = await StartAsync();
        using TransactionScope scope = Shop.Scope();
        await using DbConnection north = await OpenAsync(shop, "SELECT enter('north')");
        await using DbConnection south = await OpenAsync(shop, "SET LOCAL app.tenant = south");
        await south.ExecuteAsync("SET LOCAL ROLE south");
        await using DbConnection third = await OpenAsync(shop, "SELECT enter('guarded')");

        Assert.Equal(
            ["north/north", "south/south", "guarded/guarded", "north/north"],
            new[] { north, south, third, north }.Select(one => one.ExecuteScalar<string>(Who)));
        Assert.DoesNotContain(Notice, shop.Warnings);
    }

    [Theory]
    [InlineData("SET ROLE north", "SELECT 1")]
    [InlineData("SET LOCAL ROLE north", "SET LOCAL ROLE south")]
    public async Task A_role_that_a_connection_does_not_get_is_reported(string first, string second)
    {
        await using Shop shop = await StartAsync();
        using TransactionScope scope = Shop.Scope();
        await using DbConnection one = await OpenAsync(shop, first), other = await OpenAsync(shop, second);

        Assert.Equal("guarded/", await AskAsync(shop));
        Assert.Single(shop.Warnings, Notice);
    }

    [Theory]
    [InlineData("Username=ccr", "current_user", "ccr")]
    [InlineData("Timezone=Asia/Tokyo", "current_setting('timezone')", "Asia/Tokyo")]
    public async Task A_later_string_with_another_user_or_time_zone_applies_outside_and_cannot_join(
        string keyword, string question, string answer)
    {
        await using Shop shop = new(server, usesCcr: true);
        await shop.StartAsync(options => options.UseNpgsql($"{shop.At("orders")};{keyword}"));

        Exception error = await Assert.ThrowsAsync<InvalidOperationException>(
            () => shop.TransactAsync(() => shop.Orders().AskAsync(question)));

        Assert.Contains("another user or time zone", error.Message);
        Assert.Equal(answer, await shop.Orders().AskAsync(question));
    }

    [Theory]
    [InlineData("string")]
    [InlineData("name")]
    [InlineData("source")]
    [InlineData("later source")]
    public async Task UseCcr_does_not_replace_another_user_or_an_initializer(string way)
    {
        await using Shop shop = new(server, usesCcr: true);
        string other = shop.Builder.Configuration["ConnectionStrings:other"] = $"{shop.At("orders")};Username=ccr";
        await using NpgsqlDataSource source = new NpgsqlDataSourceBuilder(shop.At("orders"))
            .UsePhysicalConnectionInitializer(
                one => one.Execute("SET ROLE north"), one => one.ExecuteAsync("SET ROLE north")).Build();
        shop.Builder.Services.AddDbContext<OrdersContext>(options => _ = way switch
        {
            "string" => options.UseNpgsql(other),
            "name" => options.UseNpgsql("Name=other"),
            "source" => options.UseNpgsql(source),
            _ => options,
        });
        await shop.BuildAsync(way == "later source" ? options => options.UseNpgsql(source) : null);

        Exception error =
            await Assert.ThrowsAsync<InvalidOperationException>(() => shop.Orders().AskAsync("current_user"));

        Assert.Contains("UseCcr", error.Message);
    }

    [Fact]
    public async Task A_context_shows_no_password_and_takes_the_string_that_it_shows()
    {
        await using Shop shop = await StartAsync();
        OrdersContext context = shop.Orders();

        Assert.DoesNotContain("example", context.Database.GetConnectionString());
        context.Database.SetConnectionString(context.Database.GetConnectionString());
        await context.SellAsync(1);
        await Shop.CommitAsync(() => context.SellAsync(2));

        Assert.Equal("orders(sales=1,2)", await shop.OutcomeAsync());
    }

    [Fact]
    public async Task The_retrying_strategy_has_the_providers_class()
    {
        await using Shop shop = new(server, usesCcr: true);
        await shop.BuildAsync(options => options.UseNpgsql(npgsql => npgsql.EnableRetryOnFailure(3)));

        IExecutionStrategy strategy = shop.Orders().Database.CreateExecutionStrategy();

        Assert.Equal(3, Assert.IsAssignableFrom<NpgsqlRetryingExecutionStrategy>(strategy).MaxRetryCount);
    }

    [Fact]
    public async Task An_interceptor_that_casts_the_new_connection_gets_the_drivers()
    {
        await using Shop shop = new(server, usesCcr: true);
        await shop.StartAsync(options => options.AddInterceptors(new Interceptor
        {
            Created = (_, made) => ((NpgsqlConnection)made).Notice += (_, e) => shop.Note(e.Notice.MessageText),
        }));
        OrdersContext context = shop.Orders();

        await context.RunAsync("DO $$ BEGIN RAISE NOTICE 'heard'; END $$");
        using (Shop.Scope())
        {
            await context.SellAsync();
        }

        Assert.Equal("heard orders(sales=)", await shop.OutcomeAsync());
        Assert.Single(shop.Warnings, 1033);
    }

    private static async Task<DbConnection> OpenAsync(Shop shop, string sql)
    {
        DbConnection connection = shop.Ccr.CreateConnection("orders");
        await connection.OpenAsync();
        await connection.ExecuteAsync(sql);
        return connection;
    }

    private static async Task<string?> AskAsync(Shop shop, string before = "")
    {
        await using DbConnection repository = shop.Ccr.CreateConnection("orders");
        return await repository.ExecuteScalarAsync<string>(before + Who);
    }

    private async Task<Shop> StartAsync()
    {
        Shop shop = new(server, usesCcr: true);
        await shop.StartAsync();
        await shop.RunAsync("CREATE FUNCTION public.enter(v text) RETURNS text LANGUAGE sql "
            + "AS $$ SELECT set_config('app.tenant', v, true) || set_config('role', v, true) $$");
        return shop;
    }
}
