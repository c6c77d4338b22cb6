using System.Collections.Concurrent;
using System.Globalization;
using System.Text;
using Ccr.Client;
using Ccr.Demo.Messages;
using Ccr.Messaging;
using Ccr.Protocol.Messages;
using Ccr.Runtime.Messaging.Consuming;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using RabbitMQ.Client;

namespace Ccr.Brokers.Tests;

/// <summary>The hosted consumer, on a quorum queue with the default delivery limit.</summary>
[Collection(nameof(SharedBroker))]
[Trait("Category", "Long")]
public sealed class RabbitMqConsumerTests(SharedBroker shared) : Shop, IAsyncLifetime
{
    private readonly string _queue = $"orders-{Guid.NewGuid():N}";
    private readonly ConcurrentQueue<ReceivedMessage> _calls = [];
    private Func<ReceivedMessage, Task> _afterWork = _ => Task.CompletedTask;
    private Uri _broker = null!;

    async ValueTask IAsyncLifetime.InitializeAsync()
    {
        _broker = (await shared.GetAsync()).Address;
        await Queues.CreateAsync(_broker, _queue);
        await InitializeAsync();
    }

    [Fact]
    public async Task An_outage_of_a_database_is_no_attempt_and_a_duplicate_has_no_effect()
    {
        await PublishAsync("1", "1");
        await UntilAsync(async () => await RowsAsync(1) == "1 1");
        Gate.Shut();
        await PublishAsync("2", "2");
        await PublishAsync("1", "1");
        await PublishAsync(new string('3', 255), "3");

        await UntilAsync(async () => (await HealthAsync()).Contains("waits", StringComparison.Ordinal));
        Gate.Open();

        await UntilAsync(async () => await RowsAsync(3) == "1 1" && await HealthAsync() == "Healthy ");
        Assert.Equal("1 1, 1 1", $"{await RowsAsync(1)}, {await RowsAsync(2)}");
    }

    [Fact]
    public async Task A_message_that_keeps_failing_or_has_no_ID_is_kept_in_the_error_queue()
    {
        _afterWork = message => message.Id == "bad" ? throw new FormatException("Nö") : Task.CompletedTask;
        await PublishAsync("bad", "1");
        await PublishAsync(null, "2");
        await PublishAsync("good", "3");

        await UntilAsync(async () => await RowsAsync(3) == "1 1");

        await UntilAsync(
            async () => await HealthAsync() == $"Degraded The error queue {_queue}.error has messages: 2.");
        await using IConnection connection = await Queues.ConnectAsync(_broker);
        BasicGetResult kept = (await (await connection.CreateChannelAsync()).BasicGetAsync($"{_queue}.error", true))!;
        Assert.Equal(
            "FormatException: Nö.", Encoding.UTF8.GetString((byte[])kept.BasicProperties.Headers!["ccr-error"]!));
        Assert.Equal(("0 0", 2), (await RowsAsync(1), _calls.Count(one => one.Id == "bad")));
    }

    [Fact]
    public async Task A_message_whose_request_has_succeeded_outside_the_transaction_is_parked_at_once()
    {
        _afterWork = _ => throw new CcrRefusedException(
            new Refusal(RefusalCode.EffectOutside, "Check the data."), new CcrManagerLostException("An outage."));
        await PublishAsync("1", "1");

        await UntilAsync(
            async () => await HealthAsync() == $"Degraded The error queue {_queue}.error has messages: 1.");

        Assert.Equal(("0 0", 1), (await RowsAsync(1), _calls.Count));
    }

    [Fact]
    public async Task A_stop_finishes_the_running_handler_and_leaves_the_other_messages()
    {
        TaskCompletionSource release = new();
        _afterWork = _ => release.Task;
        await PublishAsync("1", "1");
        await PublishAsync("2", "2");
        await UntilAsync(() => Task.FromResult(!_calls.IsEmpty));

        Task stop = Application.Services.GetServices<IHostedService>()
            .Single(one => one.GetType().DeclaringType == typeof(QueueConsumerExtensions)).StopAsync(default);
        release.SetResult();
        await stop;

        Assert.Equal("1 1, 0 0", $"{await RowsAsync(1)}, {await RowsAsync(2)}");
        await using IConnection connection = await Queues.ConnectAsync(_broker);
        await using IChannel channel = await connection.CreateChannelAsync();
        await UntilAsync(async () => await channel.MessageCountAsync(_queue) == 1);
    }

    [Fact]
    public async Task More_restarts_than_the_delivery_limit_lose_no_message()
    {
        string other = $"{_queue}-other";
        await Queues.CreateAsync(_broker, other);
        await PublishAsync("1", "1", other);
        for (int start = 0; start <= 25; start++)
        {
            TaskCompletionSource<string> got = new(TaskCreationOptions.RunContinuationsAsynchronously);
            await using RabbitMqConsumer consumer = new(Ccr, new(_broker, other), (message, cancel) =>
            {
                got.TrySetResult(message.RoutingKey);
                return Task.Delay(Timeout.Infinite, cancel);
            });
            await consumer.StartAsync(default);

            Assert.Equal(other, await got.Task.WaitAsync(TimeSpan.FromSeconds(30)));
            await consumer.StopAsync(new CancellationToken(canceled: true));
        }
    }

    [Fact]
    public async Task More_handlers_than_a_pool_has_connections_handle_each_message_once()
    {
        const int Messages = 1_000;
        string other = $"{_queue}-other";
        await Queues.CreateAsync(_broker, other);
        await using IConnection connection = await Queues.ConnectAsync(_broker);
        await using IChannel channel = await connection.CreateChannelAsync();
        for (int i = 0; i < 2 * Messages; i++)
        {
            await channel.BasicPublishAsync("", other, true, new BasicProperties { MessageId = $"{i / 2}" }, default);
        }

        await using RabbitMqConsumer consumer = new(
            Ccr, new(_broker, other) { Concurrency = 300, AttemptsMax = 1 }, async (message, _) =>
            {
                await SellAsync("orders", int.Parse(message.Id, CultureInfo.InvariantCulture));
                await SellAsync("stock", 0);
            });
        await consumer.StartAsync(default);

        await UntilAsync(async () => await channel.MessageCountAsync(other) == 0
            && await Server.ScalarAsync("SELECT count(DISTINCT id) FROM sales", "orders") == $"{Messages}");
        HealthCheckResult health = await consumer.CheckHealthAsync(new());
        await consumer.StopAsync(default);
        Assert.Equal($"1 {Messages}", await RowsAsync(0));
        Assert.Equal(HealthStatus.Healthy, health.Status);
    }

    protected override void Configure(IHostApplicationBuilder builder) => builder.Services.AddSingleton(this)
        .AddCcr(ccr => ccr.AddInbox("orders")).AddRabbitMqConsumer<Selling>(new(_broker, _queue) { AttemptsMax = 2 });

    private async Task<string> HealthAsync()
    {
        HealthReportEntry entry = (await Application.Services.GetRequiredService<HealthCheckService>()
            .CheckHealthAsync(check => check.Name == $"ccr-consumer-{_queue}")).Entries.Single().Value;
        return $"{entry.Status} {entry.Description}";
    }

    private async Task PublishAsync(string? id, string body, string? queue = null)
    {
        await using IConnection connection = await Queues.ConnectAsync(_broker);
        await using IChannel channel = await connection.CreateChannelAsync(new(true, true));
        await channel.BasicPublishAsync(
            "", queue ?? _queue, true, new BasicProperties { MessageId = id }, Encoding.UTF8.GetBytes(body));
    }

    public sealed class Selling(RabbitMqConsumerTests test) : IRabbitMqHandler
    {
        public async Task HandleAsync(ReceivedMessage message, CancellationToken cancellationToken)
        {
            test._calls.Enqueue(message);
            await test.SellAsync("orders", message.Body.Span[0] - '0');
            await test.SellAsync("stock", message.Body.Span[0] - '0');
            await test._afterWork(message);
        }
    }
}
