using System.Data.Common;
using System.Transactions;
using Ccr.Client;
using Ccr.Resources.Xa;
using Microsoft.EntityFrameworkCore;
using Npgsql;

namespace Ccr.SystemTransactions.Tests;

/// <content>EF Core on connections that Ccr does not manage.</content>
public sealed partial class LibraryTests
{
    [Theory]
    [InlineData("orders", true)]
    [InlineData("orders", false)]
    [InlineData("stock", true)]
    [InlineData("stock", false)]
    public async Task A_context_on_Source_writes_outside_the_transaction_and_warns_once(string name, bool isOpenBefore)
    {
        XaDatabase database = MadeByCcr(name);
        await using DbDataSource source = database.Source;
        await using Rows context = new(name == "orders"
            ? new DbContextOptionsBuilder().UseNpgsql(source).Options
            : new DbContextOptionsBuilder().UseMySql(source, MariaDb).Options);
        if (isOpenBefore)
        {
            await context.Database.OpenConnectionAsync();
        }

        int before = Warnings();
        using (Scope())
        using (Inner(TransactionScopeOption.Suppress))
        {
            await context.InsertAsync(_rows[0]);
        }

        Assert.Equal(before, Warnings());
        await using (AtomicAction action = await fixture.Client.BeginAsync())
        {
            using IDisposable entered = CcrAmbient.Enter(action);
            await context.InsertAsync(_rows[1]);
        }

        using (Scope())
        {
            await context.InsertAsync(_rows[2]);
        }

        // The provider for MySQL enlists its connection in a scope, whatever the connection string says.
        Assert.Equal(name == "orders" ? _rows : _rows[..2], await context.FindAsync(_rows));
        Assert.Equal(before + 1, Warnings());

        int Warnings() => fixture.Log.Count(line => line.Contains("through the Source", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Plain_SQL_on_Source_and_a_context_with_its_own_Enlist_setting_stay_outside_the_scope()
    {
        await using DbDataSource source = MadeByCcr("orders").Source;
        await using Rows own = new(new DbContextOptionsBuilder().UseNpgsql(source.ConnectionString).Options);
        using (Scope())
        {
            await using DbConnection connection = await source.OpenConnectionAsync();
            await connection.RunAsync(InsertFirst);
            await own.InsertAsync(_rows[1..]);
        }

        Assert.Equal(_rows, await own.FindAsync(_rows));
    }

    [Fact]
    public async Task A_context_on_the_branchs_own_session_is_not_taken_for_one_on_Source()
    {
        XaDatabase made = MadeByCcr("orders");
        await using DbDataSource source = made.Source;
        await using AtomicAction action = await fixture.Client.BeginAsync();
        using IDisposable entered = CcrAmbient.Enter(action);
        XaConnection managed = await action.OpenAsync(new XaDatabase("orders", source, made.Dialect));
        await using Rows context = new(new DbContextOptionsBuilder().UseNpgsql(managed.Inner).Options);

        await context.InsertAsync(_rows[0]);

        Assert.Equal("1", await managed.AskAsync($"SELECT count(*) FROM t WHERE id = {_rows[0]}"));
    }

    [Fact]
    public async Task Without_UseCcr_creating_a_MariaDB_database_names_the_remedy()
    {
        XaDatabase missing = MadeByCcr("stock", $"missing{_rows[0]}");
        await using DbDataSource source = missing.Source;
        await using Returns context = new(Configure(new(), missing, Registration.CreateConnection).Options);

        Assert.Contains("UseCcr", await RejectedAsync(() => context.Database.MigrateAsync()));
    }

    /// <summary>As AddPostgreSql and AddMariaDb make it.</summary>
    private XaDatabase MadeByCcr(string name, string? onServer = null) => name == "orders"
        ? XaDatabase.PostgreSql(name, fixture.Orders.ConnectionString(onServer ?? "postgres"))
        : XaDatabase.MariaDb(
            name, fixture.Stock.ConnectionString(onServer ?? "test", "AllowUserVariables=true;Pooling=true"));
}
