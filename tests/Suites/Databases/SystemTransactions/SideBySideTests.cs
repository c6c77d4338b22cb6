using System.Transactions;
using Ccr.Client;
using Ccr.Databases.Testing;
using Ccr.Resources.Xa;
using static Ccr.SystemTransactions.Tests.ScopeFixture;

namespace Ccr.SystemTransactions.Tests;

/// <summary>Parts of a program that work in one action at the same time.</summary>
[Collection("Scopes")]
public sealed class SideBySideTests(ScopeFixture fixture)
{
    [Fact]
    public async Task A_database_that_is_opened_side_by_side_is_one_branch()
    {
        int row = fixture.NewRow();
        XaDatabase orders = fixture.Database("orders", fixture.Orders);
        XaDatabase stock = fixture.Database("stock", fixture.Stock);
        await using AtomicAction action = await fixture.Client.OpenAsync();
        XaConnection[] all = await Task.WhenAll(Enumerable.Range(0, 8).Select(
            i => Task.Run(async () => await action.OpenAsync(i % 2 == 0 ? orders : stock))));
        Assert.Equal(2, all.Distinct().Count());

        await all[0].RunAsync($"INSERT INTO t VALUES ({row}, {row})");
        await all[2].RunAsync($"UPDATE t SET v = -{row} WHERE id = {row}");
        Assert.True((await action.TransCloseAsync()).IsCommitted);
        Assert.Equal($"-{row}", await fixture.Orders.ScalarAsync($"SELECT v FROM t WHERE id = {row}"));
    }

    [Fact]
    public async Task Who_gives_up_while_a_database_is_opened_takes_nobody_with_him()
    {
        await using AtomicAction action = await fixture.Client.OpenAsync();
        using CancellationTokenSource impatient = new();
        TaskCompletionSource<IApplicationBranch> never = new();
        Task first = action.FindOrAddAsync(
            "orders", stop => new ValueTask<IApplicationBranch>(never.Task.WaitAsync(stop)), impatient.Token).AsTask();
        ValueTask<XaConnection> second = action.OpenAsync(fixture.Database("orders", fixture.Orders));
        await impatient.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => first);
        Assert.Equal("1", await (await second).AskAsync("SELECT 1"));
    }

    [Fact]
    public async Task Scopes_open_both_databases_side_by_side()
    {
        int row = fixture.NewRow();
        using (TransactionScope scope = Scope())
        {
            await Task.WhenAll(InsertInAsync("orders"), InsertInAsync("stock"));
            scope.Complete();
        }

        Assert.True(await HasAsync(fixture.Orders, row) && await HasAsync(fixture.Stock, row));

        async Task InsertInAsync(string database) =>
            await (await fixture.Ccr.OpenAsync(database)).RunAsync($"INSERT INTO t VALUES ({row}, {row})");
    }
}
