using System.Data;
using System.Data.Common;
using System.Transactions;
using Ccr.Client;
using Ccr.Resources.Xa;
using Dapper;
using Npgsql;
using NpgsqlTypes;

namespace Ccr.SystemTransactions.Tests;

/// <content>Programs that cast what a managed connection gives them to Npgsql's classes.</content>
public sealed partial class LibraryTests
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Commands_and_batches_are_Npgsqls_and_work_in_the_branch(bool commits)
    {
        await using AtomicAction action = await fixture.Client.BeginAsync();
        XaConnection orders = await action.OpenAsync(fixture.Database("orders"));
        await using NpgsqlCommand command = (NpgsqlCommand)orders.CreateCommand();
        command.CommandText = "INSERT INTO t VALUES (@id, 1)";
        command.Parameters.AddWithValue("id", _rows[0]);
        await (await command.ExecuteReaderAsync(CommandBehavior.CloseConnection)).DisposeAsync();
        await using NpgsqlBatch batch = (NpgsqlBatch)orders.CreateBatch();
        batch.BatchCommands.Add(new NpgsqlBatchCommand($"INSERT INTO t VALUES ({_rows[1]}, 1)"));
        Assert.Equal(1, await batch.ExecuteNonQueryAsync());
        Assert.Same(orders, ((DbCommand)command).Connection);
        NpgsqlConnection driver = (NpgsqlConnection)orders.Inner;
        Assert.Equal($"{driver.ProcessID}", await orders.AskAsync("SELECT pg_backend_pid()"));
        await using (TextWriter copy = await driver.BeginTextImportAsync("COPY t FROM STDIN"))
        {
            await copy.WriteAsync($"{_rows[2]}\t1\n");
        }

        Assert.Equal("7", orders.ExecuteScalar<string>("SELECT @j ->> 'a'", new { j = new Jsonb("{\"a\":7}") }));
        await (commits ? action.CommitAsync() : action.RollbackAsync());

        Assert.Throws<InvalidOperationException>(() => command.ExecuteReader());
        Assert.Throws<InvalidOperationException>(() => batch.ExecuteReader());
        Assert.Equal(
            commits ? "3" : "0",
            await fixture.Orders.ScalarAsync($"SELECT count(*) FROM t WHERE id IN ({string.Join(',', _rows)})"));
    }

    [Fact]
    public async Task Npgsqls_command_takes_the_managed_connection_its_transaction_and_an_adapter()
    {
        using TransactionScope scope = Scope();
        XaConnection orders = await fixture.Ccr.OpenAsync("orders");
        await using DbCommand command = Assert.IsAssignableFrom<NpgsqlCommand>(orders.CreateCommand());
        await using DbTransaction part = await orders.BeginTransactionAsync();
        (command.Connection, command.Transaction, command.CommandText) = (orders, part, "SELECT 7");
        Assert.Same(part, command.Transaction);
        using DbDataAdapter adapter = NpgsqlFactory.Instance.CreateDataAdapter();
        using DataTable table = new();
        adapter.SelectCommand = command;
        Assert.Equal(1, adapter.Fill(table));
    }

    [Fact]
    public async Task Npgsqls_command_does_not_follow_a_session_that_went_back_to_the_pool()
    {
        using TransactionScope scope = Scope();
        XaConnection orders = await fixture.Ccr.OpenAsync("orders");
        await using DbCommand command = orders.CreateCommand();
        command.CommandText = InsertFirst;
        await orders.Inner.CloseAsync();
        await Assert.ThrowsAsync<InvalidOperationException>(command.ExecuteNonQueryAsync);
    }

    private sealed class Jsonb(string text) : SqlMapper.ICustomQueryParameter
    {
        public void AddParameter(IDbCommand command, string name) =>
            ((NpgsqlCommand)command).Parameters.AddWithValue(name, NpgsqlDbType.Jsonb, text);
    }
}
