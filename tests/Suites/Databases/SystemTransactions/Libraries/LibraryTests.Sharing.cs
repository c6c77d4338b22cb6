using System.Data;
using System.Data.Common;
using System.Transactions;
using Ccr.Client;
using Ccr.Databases.Testing;
using Ccr.Resources.Xa;
using Dapper;
using Npgsql;

namespace Ccr.SystemTransactions.Tests;

/// <content>Several connections on one branch, and one connection in several transactions.</content>
public sealed partial class LibraryTests
{
    [Theory]
    [Trait("Category", "Integration")]
    [InlineData("orders", true)]
    [InlineData("orders", false)]
    [InlineData("stock", true)]
    [InlineData("stock", false)]
    public async Task A_rollback_that_would_undo_another_connections_work_aborts_the_scope(
        string database, bool isExplicit)
    {
        await using DbConnection trying = fixture.Database(database).CreateConnection();
        await using DbConnection selling = fixture.Database(database).CreateConnection();
        Exception told = await Assert.ThrowsAsync<TransactionAbortedException>(async () =>
        {
            using TransactionScope scope = Scope();
            await trying.OpenAsync();
            await using (DbTransaction attempt = await trying.BeginTransactionAsync())
            {
                await selling.ExecuteAsync(InsertFirst);
                if (isExplicit)
                {
                    await Assert.ThrowsAsync<InvalidOperationException>(() => attempt.RollbackAsync());
                }
            }

            scope.Complete();
        });

        Assert.Contains("cannot be rolled back alone", $"{told}");
        await fixture.InsertableAsync(_rows[0]);
    }

    [Fact]
    public Task Transactions_of_two_connections_may_commit_in_any_order() =>
        InBothAsync(Way.Created, commits: true, async (database, first) =>
        {
            await using DbConnection second = fixture.Database(database).CreateConnection();
            await first.OpenAsync();
            await second.OpenAsync();
            await using DbTransaction older = await first.BeginTransactionAsync();
            await using DbTransaction younger = await second.BeginTransactionAsync();
            await first.ExecuteAsync(InsertFirst);
            await older.CommitAsync();
            await second.ExecuteAsync(Insert, _rows[1..].Select(id => new { id }));
            await younger.CommitAsync();
        });

    [Theory]
    [InlineData("orders")]
    [InlineData("stock")]
    public async Task A_statement_is_rejected_outside_the_transaction_that_its_connection_has_joined(string database)
    {
        await using DbConnection connection = fixture.Database(database).CreateDataSource().CreateConnection();
        using (TransactionScope outer = Scope())
        {
            await connection.OpenAsync();
            foreach (TransactionScopeOption option in InnerOptions)
            {
                using TransactionScope inner = Inner(option);
                Assert.Contains("another transaction", await RejectedAsync(() => connection.RunAsync(InsertFirst)));
            }

            outer.Complete();
        }

        await using AtomicAction one = await fixture.Client.BeginAsync(), other = await fixture.Client.BeginAsync();
        using (CcrAmbient.Enter(one))
        {
            await connection.OpenAsync();
        }

        using (CcrAmbient.Enter(other))
        {
            Assert.Contains("another transaction", await RejectedAsync(() => connection.RunAsync(InsertFirst)));
        }

        await one.CommitAsync();
        await ExpectAsync(committed: false);
    }

    [Theory]
    [InlineData("orders")]
    [InlineData("stock")]
    public async Task A_created_connection_raises_StateChange(string database)
    {
        await using DbConnection connection = fixture.Database(database).CreateConnection();
        List<ConnectionState> states = [];
        connection.StateChange += (_, e) => states.Add(e.CurrentState);
        await connection.ExecuteAsync("SELECT 1");
        using (TransactionScope scope = Scope())
        {
            await connection.ExecuteAsync("SELECT 1");
            await connection.OpenAsync();
            scope.Complete();
        }

        Assert.Equal("Open Closed Open Closed Open Closed", string.Join(' ', states));
    }

    [Theory]
    [Trait("Category", "Integration")]
    [MemberData(nameof(WaysAndEnds))]
    public Task A_command_and_a_batch_of_the_connections_factory_run_on_it(Way way, bool commits) =>
        InBothAsync(way, commits, async (_, connection) =>
        {
            DbProviderFactory factory = DbProviderFactories.GetFactory(connection)!;
            await connection.OpenAsync();
            await using DbCommand command = factory.CreateCommand()!;
            (command.Connection, command.CommandText) = (connection, InsertFirst);
            await command.ExecuteNonQueryAsync();
            await using DbBatch batch = factory.CreateBatch();
            batch.Connection = connection;
            batch.BatchCommands.Add(factory.CreateBatchCommand());
            batch.BatchCommands[0].CommandText = $"INSERT INTO t VALUES ({_rows[1]}, 1), ({_rows[2]}, 1)";
            await batch.ExecuteNonQueryAsync();
        });

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public Task Commands_of_the_data_source_are_in_the_transaction(bool commits) =>
        InBothAsync(Way.Created, commits, async (database, _) =>
        {
            await using DbDataSource source = fixture.Database(database).CreateDataSource();
            foreach (int row in _rows)
            {
                await using DbCommand command = source.CreateCommand($"INSERT INTO t VALUES ({row}, 1)");
                await command.ExecuteNonQueryAsync();
            }
        });

    [Theory]
    [InlineData("USE information_schema", "USE mysql", "DATABASE()")]
    [InlineData("SET @a = IF(1, 'x, b=', 2), @Tenant := 1", "/* c */ set @tenant='two'", "CONCAT('=', @tenant)")]
    [InlineData("SET time_zone = '+01:00'", "SET @@session.time_zone = '+02:00'", "@@time_zone")]
    [InlineData("SET SESSION sql_select_limit = 5", "SET sql_select_limit = 6", "@@sql_select_limit")]
    [InlineData("SET ROLE north", "SET ROLE south", "CURRENT_ROLE()")]
    public async Task Connections_to_MySQL_keep_their_own_settings(string first, string second, string value)
    {
        await fixture.Stock.ExecuteAsync(
            "CREATE ROLE IF NOT EXISTS north, south; GRANT north TO CURRENT_USER; GRANT south TO CURRENT_USER");
        XaDatabase stock = fixture.Database("stock");
        using TransactionScope scope = Scope();
        await using DbConnection one = stock.CreateConnection(), two = stock.CreateConnection();
        await using DbConnection neither = stock.CreateConnection();
        DbConnection[] all = [neither, one, two];
        Array.ForEach(all, connection => connection.Open());

        string?[] own = [Ask(neither), Ask(one, $"{first};"), Ask(two, $"{second};")];

        Assert.Distinct(own);
        Assert.Equal(own, all.Select(connection => Ask(connection)));
        Assert.Equal(own[0], Ask(neither));

        string? Ask(DbConnection on, string before = "") => on.ExecuteScalar<string>($"{before} SELECT {value}");
    }

    [Theory]
    [Trait("Category", "Integration")]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_read_from_a_standby_that_enlists_by_itself_names_the_setting(bool isAssisted)
    {
        await using PostgreSqlCluster standby = await PostgreSqlCluster.StartNewAsync();
        await standby.StopAsync();
        await standby.StartAsStandbyAsync();
        Exception told = await Assert.ThrowsAsync<TransactionAbortedException>(async () =>
        {
            using TransactionScope scope = Scope();
            await (isAssisted ? fixture.Ccr.AssistAsync(["orders"]) : default);
            await (await fixture.Ccr.OpenAsync("orders")).RunAsync(InsertFirst);
            await using (NpgsqlConnection replica = new(standby.ConnectionString()))
            {
                await replica.ExecuteAsync("SELECT 1");
            }

            scope.Complete();
        });

        Assert.Contains("Enlist=false", $"{told}");
        await fixture.InsertableAsync(_rows[0]);
    }
}
