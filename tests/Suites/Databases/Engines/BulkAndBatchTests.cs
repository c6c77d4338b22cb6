using System.Reflection;
using System.Transactions;
using Microsoft.Data.SqlClient;
using DataTable = System.Data.DataTable;

namespace Ccr.Engines.Tests;

/// <summary>SqlBulkCopy and SqlBatch in a shared session.</summary>
public sealed class BulkAndBatchTests : SqlServerTestBase
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task They_write_to_their_own_database_within_the_transaction(bool completes)
    {
        await StartAsync();

        await InScopeAsync(async () =>
        {
            XaConnection billing = await Runtime.OpenAsync("billing");
            await using DbConnection orders = Runtime.CreateConnection("orders");
            await orders.OpenAsync();
            Assert.Equal(2, await BatchAsync(orders, 1, 2));
            using SqlBulkCopy copy = CopyTo(billing);
            await WriteAsync(copy, 3, 4, 5);
            await BatchAsync(orders, 6);
            await BatchAsync(billing, 7, 8);
            Assert.Equal(("", ""), Stored);
        }, completes);

        Assert.Equal(completes ? ("1 2 6", "3 4 5 7 8") : ("", ""), Stored);
    }

    [Theory]
    [Trait("Category", "Integration")]
    [InlineData("(rows)")]
    [InlineData("@batched")]
    public async Task Neither_continues_after_a_swallowed_deadlock(string victim)
    {
        await StartAsync();
        FailOnce(victim, 1205);

        await Assert.ThrowsAsync<TransactionAbortedException>(() => InScopeAsync(async () =>
        {
            await SellAsync(1, "orders");
            XaConnection billing = await Runtime.OpenAsync("billing");
            using SqlBulkCopy copy = CopyTo(billing);
            await Assert.ThrowsAsync<SqlException>(async () =>
            {
                await WriteAsync(copy, 2);
                await BatchAsync(billing, 3, 4);
            });

            await Assert.ThrowsAsync<InvalidOperationException>(() => WriteAsync(copy, 5));
            await Assert.ThrowsAsync<XaSessionEndedException>(() => BatchAsync(billing, 6));
        }));

        Assert.Equal(("", ""), Stored);
    }

    [Fact]
    public async Task A_batch_that_the_driver_would_retry_is_rejected()
    {
        await StartAsync();
        FailOnce("@batched", 1205);
        Exception? error;
        object? before = ConfigureRetries(SqlConfigurableRetryFactory.CreateFixedRetryProvider(
            new SqlRetryLogicOption { NumberOfTries = 2, TransientErrors = [1205] }));
        try
        {
            // The driver does not retry in a TransactionScope.
            await using Client.AtomicAction action = await Runtime.BeginAsync();
            XaConnection orders = await action.OpenAsync(Runtime.Database("orders"));
            error = await Record.ExceptionAsync(() => BatchAsync(orders, 1));
        }
        finally
        {
            ConfigureRetries(before);
        }

        Assert.Equal(("", ""), Stored);
        Assert.IsType<InvalidOperationException>(error);
    }

    /// <summary>Replaces what the driver reads once from the configuration file, and returns the old value.</summary>
    private static object? ConfigureRetries(object? provider)
    {
        object lazy = typeof(SqlCommand).Assembly.GetType("Microsoft.Data.SqlClient.SqlConfigurableRetryLogicManager")!
            .GetField("s_loader", BindingFlags.Static | BindingFlags.NonPublic)!.GetValue(null)!;
        object loader = lazy.GetType().GetProperty("Value")!.GetValue(lazy)!;
        PropertyInfo setting =
            loader.GetType().GetProperty("CommandProvider", BindingFlags.Instance | BindingFlags.NonPublic)!;
        object? before = setting.GetValue(loader);
        setting.SetValue(loader, provider);
        return before;
    }

    private static SqlBulkCopy CopyTo(XaConnection connection) =>
        new((SqlConnection)connection.Inner, SqlBulkCopyOptions.Default, (SqlTransaction)connection.InnerTransaction!)
        {
            DestinationTableName = "sales",
            BatchSize = 2,
        };

    private static async Task WriteAsync(SqlBulkCopy copy, params int[] ids)
    {
        using DataTable rows = new() { Columns = { { "id", typeof(int) } } };
        Array.ForEach(ids, id => rows.Rows.Add(id));
        await copy.WriteToServerAsync(rows);
    }

    private static async Task<int> BatchAsync(DbConnection connection, params int[] ids)
    {
        await using DbBatch batch = connection.CreateBatch();
        foreach (int id in ids)
        {
            DbBatchCommand command = batch.CreateBatchCommand();
            command.CommandText = "INSERT INTO sales VALUES (@batched)";
            command.Parameters.Add(new SqlParameter("@batched", id));
            batch.BatchCommands.Add(command);
        }

        return await batch.ExecuteNonQueryAsync();
    }
}
