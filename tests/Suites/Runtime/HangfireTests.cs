using System.Collections.Concurrent;
using System.Transactions;
using Hangfire;
using Hangfire.PostgreSql;
using Npgsql;

namespace Ccr.Runtime.Tests;

/// <summary>Hangfire's client and its server on one storage, whose connections come from OpenNpgsql.</summary>
[Trait("Category", "Integration")]
public sealed class HangfireTests(Servers servers, ITestOutputHelper output) : HostingTest(servers, output)
{
    private static readonly ConcurrentQueue<int> Shipped = [];

    [Theory]
    [InlineData("database")]
    [InlineData("manager")]
    public async Task A_job_is_queued_in_the_managed_branch_and_runs_only_if_the_scope_commits(string decider)
    {
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock", isMariaDb: true);
        bool inLog = decider == "manager";
        await using CcrRuntime ccr = await StartAsync([orders, stock], inLog ? setup => setup.DecideInLog() : null);
        await (inLog ? Task.CompletedTask : WarmUpAsync(ccr, orders, stock));
        PostgreSqlStorage storage = new(
            new Connections(ccr), new PostgreSqlStorageOptions { QueuePollInterval = TimeSpan.FromMilliseconds(100) });
        BackgroundJobClient jobs = new(storage);
        using BackgroundJobServer server = new(new BackgroundJobServerOptions { WorkerCount = 2 }, storage);
        Shipped.Clear();

        await OrderAsync(1, completes: false);
        await OrderAsync(2, completes: true);
        Assert.Equal(decider, LastDecider());
        await Until.TrueAsync(() => Task.FromResult(Shipped.Count == 2), "the job and its continuation have run");
        jobs.Enqueue(() => Warehouse.Ship(3));
        await Until.TrueAsync(() => Task.FromResult(Shipped.Count == 3), "a job from outside any scope has run");

        Assert.Equal([2, -2, 3], Shipped);
        Assert.Equal("3", await orders.AskAsync("SELECT count(*) FROM hangfire.job"));
        await AssertEndedAsync(1, isThere: false, orders, stock);
        await AssertEndedAsync(2, isThere: true, orders, stock);

        async Task OrderAsync(int row, bool completes)
        {
            TransactionOptions level = new() { IsolationLevel = IsolationLevel.ReadCommitted };
            using TransactionScope scope =
                new(TransactionScopeOption.Required, level, TransactionScopeAsyncFlowOption.Enabled);
            string job = jobs.Enqueue(() => Warehouse.Ship(row));
            jobs.ContinueJobWith(job, () => Warehouse.Ship(-row)); // takes a lock, on a connection that it keeps

            // Nobody but the branch itself can see the job yet.
            await ExecuteAsync(
                await ccr.OpenAsync("orders"), $"INSERT INTO t SELECT {row} FROM hangfire.job WHERE id = {job}");
            await InsertAsync(await ccr.OpenAsync("stock"), row);
            if (completes)
            {
                scope.Complete();
            }
        }
    }

    private static class Warehouse
    {
        public static void Ship(int row) => Shipped.Enqueue(row);
    }

    private sealed class Connections(CcrRuntime ccr) : IConnectionFactory
    {
        public NpgsqlConnection GetOrCreateConnection() => ccr.OpenNpgsql("orders");
    }
}
