using System.Data;
using System.Data.Common;
using System.Transactions;
using Ccr.Databases.Testing;
using Ccr.Resources.Xa;
using Microsoft.EntityFrameworkCore;
using static Ccr.SystemTransactions.Tests.ScopeFixture;

namespace Ccr.SystemTransactions.Tests;

/// <summary>
/// What libraries do with a connection, they may do with a managed one: all of it is in the branch, or refused in
/// words. "orders" is PostgreSQL, "stock" MariaDB.
/// </summary>
public sealed class ManagedConnectionTests(MixedFixture fixture) : IClassFixture<MixedFixture>
{
    [Theory]
    [InlineData("orders", true)]
    [InlineData("orders", false)]
    [InlineData("stock", true)]
    [InlineData("stock", false)]
    public async Task A_helper_that_closes_the_connection_of_its_command_stays_in_the_branch(
        string database, bool completes)
    {
        int first = fixture.NewRow(), second = fixture.NewRow();
        using (TransactionScope scope = Scope())
        {
            await using XaConnection connection = await fixture.Ccr.OpenAsync(database);
            foreach (int row in new[] { first, second })
            {
                await using DbCommand command = connection.CreateCommand();
                command.CommandText = $"INSERT INTO t VALUES ({row}, {row})";
                if (command.Connection!.State != ConnectionState.Open)
                {
                    await command.Connection.OpenAsync();
                }

                Assert.Equal(1, await command.ExecuteNonQueryAsync());
                await command.Connection.CloseAsync();
            }

            if (completes)
            {
                scope.Complete();
            }
        }

        await HasSoonAsync(database, completes ? 2 : 0, first, second);
    }

    [Theory]
    [InlineData("orders")]
    [InlineData("stock")]
    public async Task A_reader_that_closes_its_connection_leaves_the_branch_as_it_is(string database)
    {
        int first = fixture.NewRow(), second = fixture.NewRow();
        using (TransactionScope scope = Scope())
        {
            XaConnection connection = await fixture.Ccr.OpenAsync(database);
            await connection.RunAsync($"INSERT INTO t VALUES ({first}, {first})");
            await using DbCommand command = connection.CreateCommand();
            command.CommandText = $"SELECT v FROM t WHERE id = {first}";
            await using (DbDataReader reader = await command.ExecuteReaderAsync(CommandBehavior.CloseConnection))
            {
                Assert.True(await reader.ReadAsync());
            }

            Assert.Equal(ConnectionState.Open, connection.State);
            await connection.RunAsync($"INSERT INTO t VALUES ({second}, {second})");
            scope.Complete();
        }

        await HasSoonAsync(database, 2, first, second);
    }

    [Fact]
    public async Task A_batch_of_the_connection_is_in_the_branch()
    {
        int first = fixture.NewRow(), second = fixture.NewRow();
        using (TransactionScope scope = Scope())
        {
            XaConnection connection = await fixture.Ccr.OpenAsync("orders");
            await using DbBatch batch = connection.CreateBatch();
            foreach (int row in new[] { first, second })
            {
                DbBatchCommand command = batch.CreateBatchCommand();
                command.CommandText = $"INSERT INTO t VALUES ({row}, {row})";
                batch.BatchCommands.Add(command);
            }

            Assert.Same(connection, batch.Connection);
            Assert.Equal(2, await batch.ExecuteNonQueryAsync());
            await batch.Connection!.CloseAsync();
        }

        await HasSoonAsync("orders", 0, first, second);
    }

    [Theory]
    [InlineData("orders")]
    [InlineData("stock")]
    public async Task A_transaction_begun_on_it_is_a_part_of_the_branch(string database)
    {
        int kept = fixture.NewRow(), undone = fixture.NewRow(), left = fixture.NewRow();
        using (TransactionScope scope = Scope())
        {
            XaConnection connection = await fixture.Ccr.OpenAsync(database);
            await using (DbTransaction part = await connection.BeginTransactionAsync())
            {
                await connection.RunAsync($"INSERT INTO t VALUES ({kept}, {kept})");
                await part.CommitAsync();
            }

            await using (DbTransaction part = await connection.BeginTransactionAsync())
            {
                await connection.RunAsync($"INSERT INTO t VALUES ({undone}, {undone})");
                await part.RollbackAsync();
            }

            using (connection.BeginTransaction())
            {
                await connection.RunAsync($"INSERT INTO t VALUES ({left}, {left})");
                await Assert.ThrowsAnyAsync<DbException>(() => connection.RunAsync("SELECT nothing FROM nowhere"));
            }

            scope.Complete();
        }

        await HasSoonAsync(database, 1, kept, undone, left);
        await HasSoonAsync(database, 1, kept);
    }

    [Fact]
    public async Task A_part_cannot_be_isolated_more_than_the_branch()
    {
        using TransactionScope scope = Scope(level: System.Transactions.IsolationLevel.ReadCommitted);
        XaConnection connection = await fixture.Ccr.OpenAsync("orders");
        InvalidOperationException e = Assert.Throws<InvalidOperationException>(
            () => connection.BeginTransaction(System.Data.IsolationLevel.Serializable));
        Assert.Contains("ReadCommitted", e.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Enlisting_in_the_scopes_own_transaction_changes_nothing_and_in_another_is_refused()
    {
        using TransactionScope scope = Scope();
        XaConnection connection = await fixture.Ccr.OpenAsync("orders");
        connection.EnlistTransaction(Transaction.Current);
        using CommittableTransaction other = new();
        InvalidOperationException e =
            Assert.Throws<InvalidOperationException>(() => connection.EnlistTransaction(other));
        Assert.Contains("another transaction", e.Message, StringComparison.Ordinal);
        Assert.Equal("1", await connection.AskAsync("SELECT 1"));
    }

    [Theory]
    [InlineData("orders", "Npgsql")]
    [InlineData("stock", "MySqlConnector")]
    public async Task Schema_and_parameters_are_the_drivers(string database, string driver)
    {
        using TransactionScope scope = Scope();
        XaConnection connection = await fixture.Ccr.OpenAsync(database);
        DataTable tables = await connection.GetSchemaAsync("Tables");
        Assert.Contains("t", tables.Rows.Cast<DataRow>().Select(row => row["TABLE_NAME"].ToString()));
        DbParameter parameter = DbProviderFactories.GetFactory(connection)!.CreateParameter()!;
        Assert.Equal(driver, parameter.GetType().Assembly.GetName().Name);
    }

    [Theory]
    [InlineData("orders", "SELECT count(*) FROM t, pg_sleep(0.1)")]
    [InlineData("stock", "SELECT count(*) + SLEEP(0.1) FROM t")]
    public async Task Commands_side_by_side_wait_for_one_another(string database, string question)
    {
        using TransactionScope scope = Scope();
        XaConnection connection = await fixture.Ccr.OpenAsync(database);
        string[] answers = await Task.WhenAll(Enumerable.Range(0, 3).Select(_ => connection.AskAsync(question)));
        Assert.Single(answers.Distinct());
    }

    [Theory]
    [InlineData("orders")]
    [InlineData("stock")]
    public async Task A_command_while_a_reader_is_open_is_refused_in_words_and_the_scope_goes_on(string database)
    {
        int row = fixture.NewRow();
        using (TransactionScope scope = Scope())
        {
            XaConnection connection = await fixture.Ccr.OpenAsync(database);
            await connection.RunAsync($"INSERT INTO t VALUES ({row}, {row})");
            DbCommand command = connection.CreateCommand();
            command.CommandText = "SELECT id FROM t UNION ALL SELECT id FROM t";
            DbDataReader open = await command.ExecuteReaderAsync();
            Assert.True(await open.ReadAsync());
            InvalidOperationException e =
                await Assert.ThrowsAsync<InvalidOperationException>(() => connection.AskAsync("SELECT 1"));
            Assert.Contains("reader is open", e.Message, StringComparison.Ordinal);
            scope.Complete(); // and the reader was forgotten
        }

        await HasSoonAsync(database, 1, row);
    }

    [Fact]
    public async Task A_command_that_was_made_before_the_end_of_the_branch_is_refused_after_it()
    {
        int row = fixture.NewRow();
        DbCommand command;
        using (TransactionScope scope = Scope())
        {
            command = (await fixture.Ccr.OpenAsync("orders")).CreateCommand();
            scope.Complete();
        }

        command.CommandText = $"INSERT INTO t VALUES ({row}, {row})";
        await Assert.ThrowsAsync<InvalidOperationException>(() => command.ExecuteNonQueryAsync());
        await HasSoonAsync("orders", 0, row);
    }

    [Theory]
    [Trait("Category", "Integration")]
    [InlineData(1)]
    [InlineData(3)]
    public async Task EF_Core_saves_through_it(int count)
    {
        int[] rows = [.. Enumerable.Range(0, count).Select(_ => fixture.NewRow())];
        using (TransactionScope scope = Scope())
        {
            XaConnection orders = await fixture.Ccr.OpenAsync("orders");
            await using Things things = new(new DbContextOptionsBuilder<Things>().UseNpgsql(orders).Options);
            things.AddRange(rows.Select(row => new Thing { Id = row, Value = row }));
            Assert.Equal(count, await things.SaveChangesAsync());
            Assert.Equal(rows[0], (await things.Set<Thing>().AsNoTracking().SingleAsync(t => t.Id == rows[0])).Value);
            scope.Complete();
        }

        await HasSoonAsync("orders", count, rows);
    }

    /// <summary>So many of the rows are there, once nobody holds a lock on them.</summary>
    private async Task HasSoonAsync(string database, int count, params int[] rows)
    {
        await fixture.NothingPreparedAsync();
        string question = $"SELECT count(*) FROM t WHERE id IN ({string.Join(',', rows)})";
        Assert.Equal(count.ToString(), database == "orders"
            ? await fixture.Orders.ScalarAsync(question)
            : await fixture.Stock.ScalarAsync(question));
    }

    private sealed class Thing
    {
        public int Id { get; init; }

        public int Value { get; init; }
    }

    private sealed class Things(DbContextOptions<Things> options) : DbContext(options)
    {
        protected override void OnModelCreating(ModelBuilder modelBuilder) => modelBuilder.Entity<Thing>(thing =>
        {
            thing.ToTable("t").HasKey(t => t.Id);
            thing.Property(t => t.Id).HasColumnName("id").ValueGeneratedNever();
            thing.Property(t => t.Value).HasColumnName("v");
        });
    }
}
