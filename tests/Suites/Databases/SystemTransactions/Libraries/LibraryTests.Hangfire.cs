using System.Transactions;
using Dapper;
using Hangfire;
using Hangfire.PostgreSql;
using Hangfire.PostgreSql.Factories;
using Hangfire.Storage;

namespace Ccr.SystemTransactions.Tests;

/// <content>
/// Hangfire with connections of its own, which are assisted beside the managed ones of the scope. Runtime has it
/// on the managed connection.
/// </content>
public sealed partial class LibraryTests
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_job_of_Hangfire_is_queued_with_the_work_of_managed_connections_or_not_at_all(bool commits)
    {
        PostgreSqlStorage storage = Jobs();
        string job;
        using (TransactionScope scope = Scope())
        {
            await fixture.Ccr.AssistAsync(["orders"]);
            job = await OrderAndEnqueueAsync(storage);
            if (commits)
            {
                scope.Complete();
            }
        }

        await ExpectAsync(commits);
        using IStorageConnection worker = storage.GetConnection();
        Assert.Equal(commits ? "Enqueued" : null, worker.GetJobData(job)?.State);
        Assert.Equal(commits, storage.GetMonitoringApi().EnqueuedJobs("default", 0, 99).Any(one => one.Key == job));
    }

    [Theory]
    [Trait("Category", "Integration")]
    [InlineData(false, false, "Assist")]
    [InlineData(true, true, "NOTIFY")]
    public async Task Where_Hangfire_cannot_take_part_nothing_is_committed(bool assists, bool notifies, string said)
    {
        PostgreSqlStorage storage = Jobs(notifies);
        string job = "";
        TransactionAbortedException told = await Assert.ThrowsAsync<TransactionAbortedException>(async () =>
        {
            using TransactionScope scope = Scope();
            if (assists)
            {
                await fixture.Ccr.AssistAsync(["orders"]);
            }

            job = await OrderAndEnqueueAsync(storage);
            scope.Complete();
        });

        Assert.Contains(said, told.InnerException!.Message);
        await ExpectAsync(committed: false);
        using IStorageConnection worker = storage.GetConnection();
        Assert.Null(worker.GetJobData(job));
    }

    private PostgreSqlStorage Jobs(bool notifies = false)
    {
        PostgreSqlStorageOptions options = new() { EnableLongPolling = notifies };
        return new(new NpgsqlConnectionFactory(fixture.Orders.ConnectionString(), options), options);
    }

    private async Task<string> OrderAndEnqueueAsync(JobStorage storage)
    {
        foreach (string database in Databases)
        {
            await (await fixture.Ccr.OpenAsync(database)).ExecuteAsync(Insert, _rows.Select(id => new { id }));
        }

        return new BackgroundJobClient(storage).Enqueue(() => Console.WriteLine("ship it"));
    }
}
