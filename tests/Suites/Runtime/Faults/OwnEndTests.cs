using System.Data;
using System.Data.Common;
using Ccr.Client;
using Ccr.Resources.Xa;
using MySqlConnector;

namespace Ccr.Runtime.Tests;

/// <summary>The application's SQL cannot end a database's part of the transaction.</summary>
[Trait("Category", "Integration")]
public sealed class OwnEndTests(Servers servers, ITestOutputHelper output) : HostingTest(servers, output)
{
    [Theory]
    [InlineData(false, "ROLLBACK; BEGIN", "COMMIT AND CHAIN", "/* */ end", "ABORT", "PREPARE TRANSACTION 'mine'")]
    [InlineData(true, "ROLLBACK", "# note\ncommit", "BEGIN", "XA END 'x'", "TRUNCATE t")]
    public async Task SQL_that_would_end_it_is_not_sent_and_nothing_commits(bool isMariaDb, params string[] endings)
    {
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock", isMariaDb);
        await using CcrRuntime ccr = await StartAsync([orders, stock]);
        Func<DbConnection, string, Task>[] ways = [ExecuteAsync, InBatchAsync, PreparedAsync];

        foreach ((string sql, Func<DbConnection, string, Task> way) in endings.SelectMany(_ => ways, (a, b) => (a, b)))
        {
            CcrRolledBackException error = await Assert.ThrowsAsync<CcrRolledBackException>(
                () => ccr.RunAsync(async cancel =>
                {
                    await InsertAsync(await ccr.OpenAsync("orders", cancel), 1);
                    XaConnection connection = await ccr.OpenAsync("stock", cancel);
                    await InsertAsync(connection, 1);
                    await Assert.ThrowsAsync<XaSessionEndedException>(() => way(connection, sql));
                    await Assert.ThrowsAsync<XaSessionEndedException>(() => InsertAsync(connection, 1));
                }));

            Assert.Empty(error.Outcome.Damages);
        }

        await AssertEndedAsync(1, isThere: false, orders, stock);
    }

    [Theory]
    [InlineData(false, "COMMIT; INSERT INTO t VALUES (1)")]
    [InlineData(true, "COMMIT; INSERT INTO t VALUES (1)")]
    [InlineData(true, "CREATE TABLE u (id int); INSERT INTO t VALUES (1)")]
    public async Task A_read_only_branch_cannot_be_left_for_a_write(bool isMariaDb, string sql)
    {
        Db stock = await DatabaseAsync("stock", isMariaDb);
        await using CcrRuntime ccr = await StartAsync([stock]);
        await using AtomicAction action = await ccr.BeginAsync();
        XaConnection connection = await action.OpenAsync(ccr.Database("stock"), new() { Mode = BranchMode.ReadOnly });

        await Assert.ThrowsAsync<XaSessionEndedException>(() => ExecuteAsync(connection, sql));

        await AssertEndedAsync(1, isThere: false, stock);
    }

    [Fact]
    public async Task A_procedure_may_have_the_name_of_such_a_statement()
    {
        Db orders = await DatabaseAsync("orders");
        await orders.AskAsync("CREATE PROCEDURE abort() LANGUAGE sql AS 'INSERT INTO t VALUES (1)'");
        await using CcrRuntime ccr = await StartAsync([orders]);

        await ccr.RunAsync(async cancel =>
        {
            await using DbCommand call = (await ccr.OpenAsync("orders", cancel)).CreateCommand();
            (call.CommandType, call.CommandText) = (CommandType.StoredProcedure, "abort");
            await call.ExecuteNonQueryAsync(cancel);
        });

        await AssertEndedAsync(1, isThere: true, orders);
    }

    private static async Task InBatchAsync(DbConnection connection, string sql)
    {
        await using DbBatch batch = connection.CreateBatch();
        foreach (string text in (string[])["SELECT 1 -- first", sql])
        {
            batch.BatchCommands.Add(batch.CreateBatchCommand());
            batch.BatchCommands[^1].CommandText = text;
        }

        await batch.ExecuteNonQueryAsync();
    }

    private static async Task PreparedAsync(DbConnection connection, string sql)
    {
        await using DbCommand command = connection.CreateCommand();
        command.CommandText = sql;
        try
        {
            await command.PrepareAsync();
        }
        catch (MySqlException e) when (e.ErrorCode == MySqlErrorCode.UnsupportedPreparedStatement)
        {
            // MySQL cannot prepare some of these statements. MariaDB can.
        }

        await command.ExecuteNonQueryAsync();
    }
}
