using System.Data;
using System.Data.Common;
using System.Transactions;
using Ccr.Client;
using Ccr.Resources.Xa;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Npgsql;

namespace Ccr.SystemTransactions.Tests;

/// <content>Contexts, commands and readers that outlive a transaction.</content>
public sealed partial class LibraryTests
{
    [Theory]
    [InlineData("orders")]
    [InlineData("stock")]
    public async Task A_pooled_context_that_was_left_open_works_in_its_next_users_transaction(string database)
    {
        DbContextOptionsBuilder<OrdersContext> options = new();
        Configure(options, fixture.Database(database), Registration.UseCcr);
        PooledDbContextFactory<OrdersContext> pool = new(options.Options, poolSize: 1);
        using (TransactionScope outer = Scope())
        {
            await using (OrdersContext first = pool.CreateDbContext())
            {
                await first.Database.OpenConnectionAsync();
                await first.InsertAsync(_rows[0]);
            }

            using TransactionScope inner = Inner(TransactionScopeOption.RequiresNew);
            await using OrdersContext second = pool.CreateDbContext();
            await second.InsertAsync(_rows[1]);
            inner.Complete();
        }

        await using OrdersContext third = pool.CreateDbContext();
        using (Scope())
        {
            int row = _rows[1];
            Assert.Equal(1, await third.Set<Thing>().Where(thing => thing.Id == row).ExecuteDeleteAsync());
        }

        Assert.Equal([_rows[1]], await third.FindAsync(_rows));
    }

    [Theory]
    [InlineData("orders")]
    [InlineData("stock")]
    public async Task A_prepared_command_runs_in_the_transaction_of_each_execution(string database)
    {
        await using Rows context = ContextOf(database, Registration.UseCcr);
        DbConnection connection = context.Database.GetDbConnection();
        await using DbCommand command = connection.CreateCommand();
        DbParameter id = command.CreateParameter();
        (id.ParameterName, id.Value, command.CommandText) = ("id", 0, "INSERT INTO t VALUES (@id, 1)");
        command.Parameters.Add(id);
        await connection.OpenAsync();
        await command.PrepareAsync();
        await connection.CloseAsync();
        foreach (int row in _rows)
        {
            using TransactionScope scope = Scope();
            await connection.OpenAsync();
            id.Value = row;
            await command.ExecuteNonQueryAsync();
            await command.PrepareAsync();
            if (row == _rows[1])
            {
                scope.Complete();
            }
        }

        Assert.Equal([_rows[1]], await context.FindAsync(_rows));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_reader_that_outlives_its_transaction_never_shows_the_next_ones_rows(bool isClosed)
    {
        await using NpgsqlDataSource source =
            NpgsqlDataSource.Create(fixture.Orders.ConnectionString() + ";Enlist=false;Pooling=true;MaxPoolSize=1");
        XaDatabase database = new("orders", source, PostgreSqlDialect.Instance);
        await using AtomicAction first = await fixture.Client.BeginAsync(), next = await fixture.Client.BeginAsync();
        DbDataReader stale = await ReadAsync(first, "SELECT 'first'");
        await (isClosed ? stale.CloseAsync() : Task.CompletedTask);
        await first.CommitAsync();

        await using DbDataReader current = await ReadAsync(next, "SELECT 'next'");

        await Assert.ThrowsAnyAsync<InvalidOperationException>(() => stale.ReadAsync());
        await stale.DisposeAsync();
        Assert.True(await current.ReadAsync());
        Assert.Equal("next", current.GetString(0));

        async Task<DbDataReader> ReadAsync(AtomicAction action, string sql)
        {
            DbCommand command = (await action.OpenAsync(database)).CreateCommand();
            command.CommandText = sql;
            return await command.ExecuteReaderAsync();
        }
    }

    [Theory]
    [MemberData(nameof(DatabasesAndRegistrations))]
    public async Task A_context_that_streams_rows_is_rejected_in_a_later_scope_and_reads_on(
        string database, Registration registration)
    {
        await using Rows context = ContextOf(database, registration);
        await context.InsertAsync(_rows[1..]);
        List<int> ids = [.. _rows], seen = [];
        await foreach (int id in context.Set<Thing>().Select(t => t.Id).Where(id => ids.Contains(id)).OrderBy(id => id)
            .AsAsyncEnumerable())
        {
            seen.Add(id);
            using TransactionScope scope = Scope();
            Assert.Contains("reader", await RejectedAsync(() => context.InsertAsync(_rows[0])));
        }

        Assert.Equal(_rows[1..], seen);
    }

    [Theory]
    [InlineData("orders")]
    [InlineData("stock")]
    public async Task With_the_drivers_commands_casts_work_and_a_closed_connection_stays_in_the_branch(string name)
    {
        XaDatabase usual = fixture.Database(name);
        XaDatabase database = new(name, usual.Source, usual.Dialect) { UseDriverCommands = true };
        await using (AtomicAction action = await fixture.Client.BeginAsync())
        {
            XaConnection connection = await action.OpenAsync(database);
            await using DbCommand command = connection.CreateCommand();
            await using DbBatch batch = connection.CreateBatch();
            Assert.All(
                (object[])[command, batch, command.Connection!],
                one => Assert.Equal(usual.Source.GetType().Assembly, one.GetType().Assembly));
            command.CommandText = InsertFirst;
            await command.ExecuteNonQueryAsync();
            await action.CommitAsync();
        }

        await using (AtomicAction action = await fixture.Client.BeginAsync())
        {
            await using DbCommand command = (await action.OpenAsync(database)).CreateCommand();
            command.CommandText = $"INSERT INTO t VALUES ({_rows[1]}, 1)";
            await command.Connection!.CloseAsync();
            if (command.Connection.State == ConnectionState.Closed)
            {
                Assert.Contains("cannot be opened again", await RejectedAsync(command.Connection.OpenAsync));
            }

            await Record.ExceptionAsync(command.ExecuteNonQueryAsync);
        }

        Assert.Equal(name == "orders" ? "1 0" : "0 1", await fixture.HaveAsync(_rows[0]));
        Assert.Equal("0 0", await fixture.HaveAsync(_rows[1]));
    }

    [Fact]
    public async Task A_command_returns_the_managed_connection_that_it_was_given()
    {
        using TransactionScope scope = Scope();
        XaConnection orders = await fixture.Ccr.OpenAsync("orders");
        await using DbCommand command = orders.CreateCommand();
        command.Connection = orders;
        Assert.Same(orders, command.Connection);
    }
}
