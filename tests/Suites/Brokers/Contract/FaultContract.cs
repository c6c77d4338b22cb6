using Ccr.LibraryWorker.Brokers;
using Dapper;
using Microsoft.EntityFrameworkCore;

namespace Ccr.Brokers.Tests.Contract;

/// <summary>The consumer tells bad messages from outages, with a real broker and real databases.</summary>
public abstract class FaultContract(IQueueSource source) : QueueShop(source)
{
    [Fact]
    public async Task A_slow_query_that_EF_Core_would_retry_counts_against_its_message()
    {
        await PublishAsync("1", "2");

        await ConsumeAsync(
            new() { AttemptsMax = 1, RunOptions = new() { RetryTimeout = TimeSpan.Zero } },
            async (message, cancel) =>
            {
                await using DbContext stock = new(new DbContextOptionsBuilder()
                    .UseNpgsql(npgsql => npgsql.EnableRetryOnFailure().CommandTimeout(1))
                    .UseCcr(Ccr.Database("stock")).Options);
                await stock.Database.SqlQuery<int>($"SELECT 1 FROM pg_sleep({(message.Id == "1" ? 30 : 0)})")
                    .ToListAsync(cancel);
                await SellAsync(message);
            });

        await UntilSoldAsync(1);
        Assert.Equal(["1"], Seen.Values(Parked, "MessageId"));
        Assert.Empty(Seen.Values(Waits, "Queue"));
    }

    [Fact]
    public async Task A_failed_concurrency_check_is_no_attempt()
    {
        int runs = 0;
        await PublishAsync("1");

        await ConsumeAsync(
            new() { AttemptsMax = 1 },
            (message, _) => ++runs <= 10 ? throw new DbUpdateConcurrencyException() : SellAsync(message));

        await UntilSoldAsync(1);
        Assert.Equal(11, runs);
    }

    [Fact]
    public async Task Restarts_while_a_database_takes_no_writes_park_nothing_and_keep_the_order()
    {
        await Server.ExecuteAsync("ALTER DATABASE stock SET default_transaction_read_only = on");
        await Server.ExecuteAsync("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE datname = 'stock'");
        await PublishAsync(Ids(15));
        for (int start = 1; start <= 25; start++)
        {
            await using TestConsumer consumer = await ConsumeAsync(new() { AttemptsMax = 1 });
            await UntilLoggedAsync(Waits, start);
        }

        await ConsumeAsync();
        await Server.ExecuteAsync("ALTER DATABASE stock RESET default_transaction_read_only");

        await UntilSoldAsync(15);
        Assert.Equal(string.Join(' ', Ids(15)), await SoldAsync());
        Assert.Empty(Seen.Values(Copied, "MessageId"));
    }

    [Fact]
    public async Task A_hung_handler_is_reported_and_keeps_neither_its_worker_nor_its_connection()
    {
        TaskCompletionSource release = new();
        int runs = 0;
        await PublishAsync("1", "2");
        TestConsumer consumer = await ConsumeAsync(
            new() { RunOptions = new() { Timeout = TimeSpan.FromSeconds(2) } },
            async (message, _) =>
            {
                await SellAsync(message);
                if (++runs == 1)
                {
                    release.Task.Wait(CancellationToken.None);
                    await (await Ccr.OpenAsync("stock", default)).ExecuteAsync("INSERT INTO sales VALUES (9)");
                }
            });

        await UntilSoldAsync(2);

        Assert.Equal(["1"], Seen.Values(Hung, "MessageId"));
        Assert.StartsWith("Degraded", await consumer.HealthAsync(), StringComparison.Ordinal);
        Assert.Equal("0", await Server.ScalarAsync(
            "SELECT count(*) FROM pg_stat_activity WHERE xact_start < now() - interval '5 s'"));
        release.SetResult();
        await UntilAsync(async () => await consumer.HealthAsync() == TestConsumer.Healthy);
        Assert.Equal("1 2", await SoldAsync());
    }

    [Fact]
    public async Task A_running_handler_does_not_delay_the_next_subscription()
    {
        TaskCompletionSource entered = new(), release = new();
        using TcpProxy gate = new(Queue.Broker.Port);
        await PublishAsync("1");
        await Queue.ProvideAsync(concurrency: 2);
        await StartAsync(
            Queue.Through(gate.Port), new() { Concurrency = 2 },
            async (message, _) =>
            {
                if (message.Id == "1" && entered.TrySetResult())
                {
                    await release.Task;
                }

                await SellAsync(message);
            });
        await entered.Task;

        gate.Shut();
        await UntilLoggedAsync(Waits);
        gate.Open();
        await PublishAsync("2");

        await UntilSoldAsync(1);
        release.SetResult();
        await UntilSoldAsync(2);
        Assert.Equal("2 1", await SoldAsync());
    }

    [Fact]
    public async Task Messages_that_pause_between_their_attempts_let_the_others_pass()
    {
        await PublishAsync("a", "b", "c", "d", "1");

        await ConsumeAsync(new() { Concurrency = 2, AttemptsMax = 1_000 });

        await UntilSoldAsync(1);
        Assert.Empty(Seen.Values(Parked, "MessageId"));
    }

    [Fact]
    public async Task A_message_that_ends_the_process_is_parked_alone_after_five_crashes()
    {
        await Queue.ProvideAsync(concurrency: 4);

        await AssertPoisonIsParkedAloneAsync(Queue);
    }

    [Fact]
    public async Task It_waits_for_a_missing_queue()
    {
        await Queue.DeleteAsync();
        TestConsumer consumer = await StartAsync(Queue);
        Assert.Contains("waits", await consumer.HealthAsync(), StringComparison.Ordinal);

        await Queue.ProvideAsync();
        await PublishAsync("1");

        await UntilSoldAsync(1);
    }
}
