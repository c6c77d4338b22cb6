using System.Reflection;
using System.Transactions;
using Microsoft.Data.SqlClient;

namespace Ccr.Engines.Tests;

/// <summary>A transaction that SQL Server has ended is never continued.</summary>
public sealed class EndedTransactionTests : SqlServerTestBase
{
    private const string Duplicate = "INSERT INTO sales VALUES (1)";

    [Fact]
    public async Task Without_Ccr_the_driver_commits_the_statement_after_a_deadlock()
    {
        await using SqlConnection plain = new(Server.ConnectionString("orders"));
        await plain.OpenAsync();
        await using DbTransaction local = await plain.BeginTransactionAsync();
        FailOnce("INSERT", 1205);

        await Assert.ThrowsAsync<SqlException>(() => plain.ExecuteAsync(Duplicate, transaction: local));
        await plain.ExecuteAsync("INSERT INTO sales VALUES (2)", transaction: local);

        Assert.Equal(("2", ""), Stored);
    }

    [Theory]
    [InlineData("SELECT 'deadlock'")]
    [InlineData("SELECT 1; SELECT CAST('x' AS int)")] // the error arrives in the reader
    [InlineData($"SET XACT_ABORT ON; {Duplicate}")]
    [InlineData($"SET XACT_ABORT ON; BEGIN TRY {Duplicate} END TRY BEGIN CATCH END CATCH")]
    [InlineData($"SET XACT_ABORT ON; BEGIN TRANSACTION; {Duplicate}; COMMIT")]
    [InlineData("ROLLBACK")]
    [InlineData("ROLLBACK; INSERT INTO sales VALUES (1)")]
    [InlineData("COMMIT; COMMIT")]
    [InlineData("IF 1 = 1 ROLLBACK")]
    [InlineData("IF 1 = 1 ROLLBACK; BEGIN TRANSACTION; INSERT INTO sales VALUES (1)")]
    public async Task Nothing_is_executed_after_a_swallowed_rollback(string sql)
    {
        await StartAsync();
        FailOnce("deadlock", 1205);

        await Assert.ThrowsAsync<TransactionAbortedException>(() => InScopeAsync(async () =>
        {
            await SellAsync(1, "orders", "billing");
            XaConnection orders = await Runtime.OpenAsync("orders");
            await Record.ExceptionAsync(() => orders.QueryAsync<int>(sql));
            await Assert.ThrowsAsync<XaSessionEndedException>(() => SellAsync(2, "orders"));
            await Assert.ThrowsAsync<XaSessionEndedException>(() => SellAsync(2, "billing"));
            Assert.Throws<XaSessionEndedException>(() => orders.InnerTransaction);
        }));

        Assert.Equal(("", ""), Stored);
        await Until.TrueAsync(() => Server.Tables["orders.sales"].Rows["1"].Owner is null, "the lock is released");
    }

    [Theory]
    [InlineData(Duplicate)] // undoes only itself
    [InlineData("COMMIT")]
    [InlineData("BEGIN TRANSACTION; COMMIT")]
    public async Task The_transaction_survives(string sql)
    {
        await StartAsync();

        await InScopeAsync(async () =>
        {
            await SellAsync(1, "orders");
            await Record.ExceptionAsync(() => ExecuteAsync("orders", sql));
            await SellAsync(2, "billing");
            Assert.Equal(("", ""), Stored);
        });

        Assert.Equal(("1", "2"), Stored);
    }

    [Theory]
    [InlineData("COMMIT; IF 1 = 1 COMMIT", "", typeof(TransactionInDoubtException), "1")]
    [InlineData("COMMIT", "MultipleActiveResultSets=true", typeof(XaSessionEndedException), "")]
    [InlineData("IF 1 = 1 COMMIT", "MultipleActiveResultSets=true", typeof(TransactionInDoubtException), "1")]
    [InlineData("BEGIN TRANSACTION", "", typeof(TransactionAbortedException), "")]
    public async Task Unbalanced_statements_fail_the_commit(string sql, string settings, Type error, string stored)
    {
        await StartAsync(settings);

        await Assert.ThrowsAsync(error, () => InScopeAsync(() => ExecuteAsync("orders", $"{Duplicate}; {sql}")));

        Assert.Equal((stored, ""), Stored);
    }

    [Theory]
    [InlineData(1205)]
    [InlineData(3960)]
    public async Task RunAsync_repeats_the_work_after_a_conflict(int error)
    {
        await StartAsync();
        FailOnce("INSERT", error);

        await Runtime.RunAsync(_ => SellAsync(1, "orders", "billing"));

        Assert.Null(Server.Before);
        Assert.Equal(("1", "1"), Stored);
    }

    [Fact]
    public async Task A_lost_reply_to_the_only_commit_is_in_doubt()
    {
        await StartAsync();
        Once("(commit)", _ => Server.Disconnect());

        await Assert.ThrowsAsync<TransactionInDoubtException>(
            () => InScopeAsync(() => SellAsync(1, "orders", "billing")));

        Assert.Equal(("1", "1"), Stored);
    }

    [Fact]
    public async Task A_command_that_the_driver_would_retry_is_rejected()
    {
        await StartAsync();

        await InScopeAsync(async () =>
        {
            await using DbCommand command = (await Runtime.OpenAsync("orders")).CreateCommand();
            command.CommandText = Duplicate;

            // An application sets this in its configuration file, for all commands of the process.
            command.GetType().GetRuntimeFields().Select(one => one.GetValue(command)).OfType<SqlCommand>().Single()
                .RetryLogicProvider = SqlConfigurableRetryFactory.CreateFixedRetryProvider(new() { NumberOfTries = 2 });
            await Assert.ThrowsAsync<InvalidOperationException>(command.ExecuteNonQueryAsync);
        });

        Assert.Equal(("", ""), Stored);
    }
}
