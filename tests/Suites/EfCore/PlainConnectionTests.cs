using Ccr.Client;
using Ccr.Resources.Xa;
using Microsoft.Extensions.Logging;

namespace Ccr.EfCore.Tests;

/// <summary>Programs that use the runtime and its connections without a context.</summary>
[Collection("PostgreSQL")]
[Trait("Category", "Integration")]
public sealed class PlainConnectionTests(Server server)
{
    [Theory]
    [InlineData(TransactionScopeOption.Suppress)]
    [InlineData(TransactionScopeOption.RequiresNew)]
    public async Task Plain_SQL_in_an_inner_scope_stays_in_its_connections_transaction(TransactionScopeOption option)
    {
        await using Shop shop = new(server, usesCcr: true);
        await shop.StartAsync();
        await Shop.CommitAsync(async () =>
        {
            await using DbConnection connection = shop.Ccr.CreateConnection("orders");
            await connection.OpenAsync();
            await connection.ExecuteAsync("INSERT INTO sales VALUES (1)");
            using TransactionScope inner = Shop.Scope(option);
            await connection.ExecuteAsync("INSERT INTO sales SELECT id + 1 FROM sales");
        });

        Assert.Equal("orders(sales=1,2)", await shop.OutcomeAsync());
    }

    [Fact]
    public async Task The_warning_about_a_renamed_applications_logs_keeps_its_event_ID()
    {
        await using Shop shop = new(server, usesCcr: true);
        await shop.CreateAsync("orders");
        using LoggerFactory logging = new([shop]);
        string logs = Path.Combine(Environment.GetEnvironmentVariable("XDG_DATA_HOME")!, "renamed");
        foreach (string name in (string[])["till", "checkout"])
        {
            Assert.DoesNotContain(1203, shop.Warnings);
            await using CcrRuntime ccr = await CcrRuntime.StartAsync(setup =>
                setup.UseName(name).UseLog(logs).UseLoggerFactory(logging).AddPostgreSql("orders", shop.At("orders")));
        }

        Assert.Contains(1203, shop.Warnings);
    }

    [Fact]
    public async Task A_command_of_a_database_that_the_program_has_constructed_returns_the_managed_connection()
    {
        await using Shop shop = new(server, usesCcr: true);
        await shop.StartAsync();
        await using AtomicAction action = await shop.Ccr.BeginAsync();
        XaConnection managed = await action.OpenAsync(
            new XaDatabase("orders", shop.Ccr.Database("orders").Source, PostgreSqlDialect.Instance));
        await using DbCommand command = managed.CreateCommand();

        Assert.Same(managed, command.Connection);
        command.Connection = managed.Inner;
        Assert.Same(managed, command.Connection);
        await command.Connection.OpenAsync();
        await using DbTransaction local = await command.Connection.BeginTransactionAsync();
        Assert.Same(managed, local.Connection);
    }
}
