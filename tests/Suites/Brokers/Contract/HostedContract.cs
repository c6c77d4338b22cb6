using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using Ccr.Client;
using Ccr.LibraryWorker.Brokers;
using Ccr.Protocol.Messages;
using Ccr.Runtime.Messaging.Consuming;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;

namespace Ccr.Brokers.Tests.Contract;

/// <summary>The consumer in a host, and what an operator sees of it.</summary>
public abstract class HostedContract(IQueueSource source) : QueueShop(source), IHostedService
{
    private readonly ConcurrentQueue<string> _calls = [];
    private Func<TestMessage, Task> _afterWork = _ => Task.CompletedTask;
    private string? _healthDuringStart;

    [Fact]
    public async Task A_service_that_was_added_later_starts_first()
    {
        await UntilAsync(async () => await HealthAsync() == TestConsumer.Healthy);

        Assert.Equal($"Degraded The consumer of {Queue.Name} is not connected.", _healthDuringStart);
    }

    [Fact]
    public async Task An_outage_of_a_database_is_no_attempt_and_a_duplicate_has_no_effect()
    {
        await PublishAsync("1");
        await UntilAsync(async () => await RowsAsync(1) == "1 1");
        Gate.Shut();
        await PublishAsync("2", "1", new string('3', 255));

        await UntilAsync(async () => (await HealthAsync()).Contains("waits", StringComparison.Ordinal));
        Gate.Open();

        await UntilAsync(async () => await RowsAsync(3) == "1 1" && await HealthAsync() == TestConsumer.Healthy);
        Assert.Equal("1 1, 1 1", $"{await RowsAsync(1)}, {await RowsAsync(2)}");
    }

    [Fact]
    public async Task A_message_that_keeps_failing_is_kept_in_the_error_queue()
    {
        _afterWork = message => message.Id == "1" ? throw new FormatException("Nö") : Task.CompletedTask;
        await PublishAsync("1", "2");

        await UntilAsync(async () => await RowsAsync(2) == "1 1");

        Assert.Equal($"Degraded The error queue {Queue.ErrorQueue} has messages: 1.", await HealthAsync());
        Assert.Equal([("1", "FormatException: Nö.")], await Queue.ParkedAsync());
        Assert.Equal(("0 0", "1 1 2"), (await RowsAsync(1), string.Join(' ', _calls)));
    }

    [Fact]
    public async Task A_message_whose_request_has_succeeded_outside_the_transaction_is_parked_at_once()
    {
        _afterWork = _ => throw new CcrRefusedException(
            new Refusal(RefusalCode.EffectOutside, "Check the data."), new CcrManagerLostException("An outage."));
        await PublishAsync("1");

        await UntilAsync(
            async () => await HealthAsync() == $"Degraded The error queue {Queue.ErrorQueue} has messages: 1.");

        Assert.Equal(("0 0", 1), (await RowsAsync(1), _calls.Count));
    }

    [Fact]
    public async Task A_stop_finishes_the_running_handler_and_leaves_the_other_messages()
    {
        TaskCompletionSource release = new();
        _afterWork = _ => release.Task;
        await PublishAsync("1", "2");
        await UntilAsync(() => Task.FromResult(!_calls.IsEmpty));

        Task stop = Application.Services.GetServices<IHostedService>()
            .Single(one => one.GetType().DeclaringType == typeof(QueueConsumerExtensions)).StopAsync(default);
        release.SetResult();
        await stop;

        Assert.Equal("1 1, 0 0", $"{await RowsAsync(1)}, {await RowsAsync(2)}");
        await UntilAsync(async () => await Queue.CountAsync() == 1);
    }

    [Fact]
    public async Task The_report_and_the_metrics_have_parked_messages_and_duplicates()
    {
        _afterWork = message => message.Id == "3" ? throw new FormatException() : Task.CompletedTask;
        await PublishAsync("1", "1", "3", "2");
        await UntilSoldAsync(2);

        await UntilAsync(() => Task.FromResult(Metrics() == "duplicates 1, parked 1, subscribed 1"));

        HealthReport report = await Application.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync();
        Assert.Equal((HealthStatus.Degraded, 1L), (report.Status, report.Entries["ccr"].Data["messages-parked"]));
        Assert.Equal(["1"], Seen.Values(Dropped, "MessageId"));

        // The parked message stays in the report while the consumer is not subscribed.
        await Queue.DeleteAsync();
        await UntilAsync(() => Task.FromResult(Metrics() == "duplicates 1, parked 1, subscribed 0"));
    }

    /// <summary>The health check would wait for the first subscription of a consumer that has begun.</summary>
    async Task IHostedService.StartAsync(CancellationToken cancellationToken) =>
        _healthDuringStart = await HealthAsync();

    Task IHostedService.StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    protected override void Configure(IHostApplicationBuilder builder)
    {
        base.Configure(builder);
        Queue.AddConsumer(builder.Services, new() { AttemptsMax = 2 });
        builder.Services.AddSingleton<TestHandler>(HandleAsync).AddSingleton<IHostedService>(this);
    }

    private async Task HandleAsync(TestMessage message)
    {
        _calls.Enqueue(message.Id);
        await SellAsync("orders", message.Body.Span[0] - '0');
        await SellAsync("stock", message.Body.Span[0] - '0');
        await _afterWork(message);
    }

    private async Task<string> HealthAsync()
    {
        HealthReportEntry entry = (await Application.Services.GetRequiredService<HealthCheckService>()
            .CheckHealthAsync(check => check.Name == $"ccr-consumer-{Queue.Name}")).Entries.Single().Value;
        return $"{entry.Status} {entry.Description}";
    }

    private string Metrics()
    {
        const string Prefix = "ccr.consumer.";
        SortedSet<string> seen = [];
        using MeterListener listener = new();
        listener.InstrumentPublished = (instrument, _) =>
        {
            if (instrument.Name.StartsWith(Prefix, StringComparison.Ordinal))
            {
                listener.EnableMeasurementEvents(instrument);
            }
        };
        listener.SetMeasurementEventCallback<double>((instrument, value, tags, _) =>
        {
            if (tags.ToArray().Contains(new("ccr.queue", Queue.Name)))
            {
                seen.Add($"{instrument.Name[Prefix.Length..]} {value}");
            }
        });
        listener.Start();
        listener.RecordObservableInstruments();
        return string.Join(", ", seen);
    }
}
