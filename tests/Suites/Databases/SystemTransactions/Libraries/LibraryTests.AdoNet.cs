using System.Data;
using System.Data.Common;
using System.Transactions;
using Ccr.Client;
using Ccr.Resources.Xa;
using Dapper;

namespace Ccr.SystemTransactions.Tests;

/// <content>Plain ADO.NET on a connection that is created closed: it never works outside a scope in silence.</content>
public sealed partial class LibraryTests
{
    private string InsertFirst => $"INSERT INTO t VALUES ({_rows[0]}, 1)";

    [Theory]
    [Trait("Category", "Integration")]
    [MemberData(nameof(WaysAndEnds))]
    public Task A_batch_may_be_made_before_its_connection_is_opened(Way way, bool commits) =>
        InBothAsync(way, commits, async (_, connection) =>
        {
            await using DbBatch batch = connection.CreateBatch();
            foreach (int row in _rows)
            {
                batch.BatchCommands.Add(batch.CreateBatchCommand());
                batch.BatchCommands[^1].CommandText = $"INSERT INTO t VALUES ({row}, 1)";
            }

            connection.Open();
            await using DbTransaction own = batch.Transaction = await connection.BeginTransactionAsync();
            Assert.Equal(3, await batch.ExecuteNonQueryAsync());
            await own.CommitAsync();
        });

    [Theory]
    [InlineData("orders")]
    [InlineData("stock")]
    public async Task One_that_was_opened_before_the_scope_is_refused_until_it_is_enlisted(string database)
    {
        await using DbConnection connection = fixture.Database(database).CreateConnection();
        await connection.OpenAsync();
        using (Scope())
        {
            Exception told = await Assert.ThrowsAsync<InvalidOperationException>(
                () => connection.RunAsync(InsertFirst));
            Assert.Contains("opened before", told.Message);
            connection.EnlistTransaction(Transaction.Current);
            await connection.RunAsync(InsertFirst);
        }

        await fixture.InsertableAsync(_rows[0]);
    }

    [Theory]
    [InlineData("orders")]
    [InlineData("stock")]
    public async Task One_that_is_left_open_is_closed_by_the_end_of_each_scope(string database)
    {
        await using DbConnection connection = fixture.Database(database).CreateConnection();
        for (int i = 0; i < 2; i++)
        {
            using (Scope())
            {
                await connection.OpenAsync();
                await connection.RunAsync(InsertFirst);
            }

            Assert.Equal(ConnectionState.Closed, connection.State);
            await Assert.ThrowsAsync<InvalidOperationException>(() => connection.RunAsync(InsertFirst));
        }

        await fixture.InsertableAsync(_rows[0]);
    }

    [Fact]
    public async Task One_finds_its_own_host_where_a_process_has_several()
    {
        await using CcrTransactions another = new(fixture.Client, []);
        await InBothAsync(
            Way.Created, true, (_, connection) => connection.ExecuteAsync(Insert, _rows.Select(id => new { id })));
    }

    [Fact]
    public async Task One_does_not_open_in_a_scope_that_is_aborted()
    {
        await using DbConnection connection = fixture.Database("orders").CreateConnection();
        using TransactionScope scope = Scope();
        await connection.ExecuteAsync("SELECT 1");
        Transaction.Current!.Rollback();
        await Assert.ThrowsAsync<TransactionAbortedException>(() => connection.ExecuteAsync(InsertFirst));
    }

    [Fact]
    public async Task One_does_not_open_in_a_scope_that_an_entered_action_hides()
    {
        await using DbConnection connection = fixture.Database("orders").CreateConnection();
        await using AtomicAction action = await fixture.Client.BeginAsync();
        using IDisposable entered = CcrAmbient.Enter(action);
        using TransactionScope scope = Scope();
        Assert.Contains(
            "use RunAsync instead of BeginAsync", Assert.Throws<InvalidOperationException>(connection.Open).Message);
    }

    [Fact]
    public async Task Closing_one_undoes_a_transaction_that_was_begun_on_it_and_keeps_the_rest()
    {
        await InBothAsync(Way.Created, commits: true, async (_, connection) =>
        {
            await connection.OpenAsync();
            await connection.ExecuteAsync(Insert, _rows.Select(id => new { id }));
            await connection.ExecuteAsync("DELETE FROM t", transaction: await connection.BeginTransactionAsync());
        });
    }
}
