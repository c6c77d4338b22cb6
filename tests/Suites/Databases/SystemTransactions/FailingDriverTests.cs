using System.Transactions;
using Ccr.Databases.Testing;
using Npgsql;
using static Ccr.SystemTransactions.Tests.ScopeFixture;

namespace Ccr.SystemTransactions.Tests;

/// <summary>Assisted mode, and a driver that throws in its first phase.</summary>
[Collection("Scopes")]
public sealed class FailingDriverTests(ScopeFixture fixture)
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task The_session_of_a_driver_that_threw_is_free_after_the_first_phases_time(bool closes)
    {
        int row = fixture.NewRow();
        await using CcrTransactions ccr =
            fixture.New(new CcrTransactionsOptions { PrepareTimeout = TimeSpan.FromMilliseconds(500) });
        TransactionScope scope = Scope();
        ccr.Assist("orders", "stock");
        await InsertAsync(fixture.Stock, row);
        DependentTransaction worker = Transaction.Current!.DependentClone(DependentCloneOption.RollbackIfNotComplete);
        NpgsqlConnection orders = new(fixture.Orders.ConnectionString(more: "Enlist=false"));
        await orders.OpenAsync();
        orders.EnlistTransaction(worker);
        await orders.RunAsync($"INSERT INTO t VALUES ({row}, {row})");
        if (closes)
        {
            await orders.DisposeAsync();
        }

        worker.Complete();
        worker.Dispose(); // the driver will ask it for its name
        scope.Complete();
        Assert.Throws<ObjectDisposedException>(scope.Dispose);

        foreach (PostgreSqlCluster cluster in new[] { fixture.Orders, fixture.Stock })
        {
            await cluster.ExecuteAsync($"SET lock_timeout = '20s'; INSERT INTO t VALUES ({row}, {row})");
        }

        await fixture.NothingPreparedAsync();
        await orders.DisposeAsync();
    }
}
