using System.Transactions;
using Ccr.Client;
using Ccr.Databases.Testing;
using Ccr.Resources.Xa;
using static Ccr.SystemTransactions.Tests.ScopeFixture;

namespace Ccr.SystemTransactions.Tests;

/// <summary>
/// A session that ended before the scope did: the scope is rolled back, everywhere and at once. "orders" is PostgreSQL,
/// "stock" MariaDB.
/// </summary>
public sealed class LostSessionTests(MixedFixture fixture) : IClassFixture<MixedFixture>
{
    [Theory]
    [Trait("Category", "Integration")]
    [InlineData("orders", "orders")]
    [InlineData("stock", "stock")]
    [InlineData("orders", "orders stock")]
    [InlineData("stock", "orders stock")]
    [InlineData("orders", "stock orders")]
    [InlineData("stock", "stock orders")]
    public async Task A_scope_with_a_session_that_is_gone_is_rolled_back(string dead, string databases)
    {
        int row = fixture.NewRow();
        Cache cache = new();
        TransactionScope scope = Scope();
        Transaction.Current!.EnlistVolatile(cache, EnlistmentOptions.None);
        foreach (string database in databases.Split(' '))
        {
            await (await fixture.Ccr.OpenAsync(database)).RunAsync($"INSERT INTO t VALUES ({row}, {row})");
        }

        XaConnection lost = await fixture.Ccr.OpenAsync(dead);
        await EndAsync(lost, dead);
        await Assert.ThrowsAnyAsync<Exception>(() => lost.RunAsync("SELECT 1")); // which the application swallows
        Assert.NotEqual(System.Data.ConnectionState.Open, lost.State);
        Assert.Contains("was lost", Assert.Throws<InvalidOperationException>(lost.Open).Message,
            StringComparison.Ordinal);

        scope.Complete();
        TransactionAbortedException e = Assert.Throws<TransactionAbortedException>(scope.Dispose);
        Assert.Contains(dead, e.InnerException!.Message, StringComparison.Ordinal);
        await Until.TrueAsync(() => cache.Ended == "rolled back", "others are told so");
        await fixture.InsertableAsync(row);
    }

    [Theory]
    [InlineData("orders")]
    [InlineData("stock")]
    public async Task A_session_that_was_ended_before_COMMIT_was_sent_is_rolled_back_for_certain(string database)
    {
        int row = fixture.NewRow();
        TransactionScope scope = Scope();
        XaConnection connection = await fixture.Ccr.OpenAsync(database);
        await connection.RunAsync($"INSERT INTO t VALUES ({row}, {row})");
        await EndAsync(connection, database); // as a restart of the server does; the driver has not heard of it
        scope.Complete();
        TransactionAbortedException e = Assert.Throws<TransactionAbortedException>(scope.Dispose);
        Assert.Contains("nothing was committed", e.InnerException!.Message, StringComparison.Ordinal);
        await fixture.InsertableAsync(row);
    }

    [Fact]
    public async Task A_branch_that_throws_where_it_should_vote_keeps_no_other_from_its_end()
    {
        int row = fixture.NewRow();
        TransactionScope scope = Scope();
        foreach (string database in new[] { "orders", "stock" })
        {
            await (await fixture.Ccr.OpenAsync(database)).RunAsync($"INSERT INTO t VALUES ({row}, {row})");
        }

        AtomicAction action = await fixture.Ccr.ActionAsync(Transaction.Current!);
        action.Add(new ThrowingBranch(action.NewBranch()));
        scope.Complete();
        TransactionAbortedException e = Assert.Throws<TransactionAbortedException>(scope.Dispose);
        Assert.Contains("this driver is broken", e.InnerException!.Message, StringComparison.Ordinal);
        await fixture.InsertableAsync(row);
    }

    /// <summary>Ends the session of a connection, and returns when it is gone.</summary>
    private async Task EndAsync(XaConnection connection, string database)
    {
        if (database == "orders")
        {
            string backend = await connection.AskAsync("SELECT pg_backend_pid()");
            await fixture.Orders.ExecuteAsync($"SELECT pg_terminate_backend({backend})");
            await Until.TrueAsync(async () => await fixture.Orders.ScalarAsync(
                $"SELECT count(*) FROM pg_stat_activity WHERE pid = {backend}") == "0", "the session is gone");
        }
        else
        {
            string thread = await connection.AskAsync("SELECT CONNECTION_ID()");
            await fixture.Stock.ExecuteAsync($"KILL {thread}");
            await Until.TrueAsync(async () => await fixture.Stock.ScalarAsync(
                $"SELECT count(*) FROM information_schema.processlist WHERE id = {thread}") == "0", "it is gone");
        }
    }
}
