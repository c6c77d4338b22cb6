using Ccr.Runtime.Messaging.Consuming;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;

namespace Ccr.Messaging;

/// <summary>
/// Handles each message of a RabbitMQ queue in a Ccr transaction with the inbox, and acknowledges it after the commit.
/// It waits through an outage of a database or of the broker. A message that keeps failing goes to an error queue.
/// </summary>
public sealed class RabbitMqConsumer : IHostedService, IHealthCheck, IAsyncDisposable
{
    private readonly QueueConsumer<ReceivedMessage> _consumer;

    /// <summary>Creates a consumer for a program without a host. With a host, call AddRabbitMqConsumer.</summary>
    /// <param name="ccr">A runtime with an inbox.</param>
    /// <param name="options">The broker and the queue.</param>
    /// <param name="handle">Runs in the transaction. It is not called for a duplicate.</param>
    /// <exception cref="InvalidOperationException">The runtime has no inbox.</exception>
    public RabbitMqConsumer(
        CcrRuntime ccr, RabbitMqConsumerOptions options, Func<ReceivedMessage, CancellationToken, Task> handle)
    {
        ArgumentNullException.ThrowIfNull(ccr);
        ArgumentNullException.ThrowIfNull(options);
        ErrorQueue errors = new(options, ccr.Setup.Time);
        _consumer = new(ccr, RabbitMqConsumerOptions.Checked(options), () => new QueueSession(options, errors), handle);
    }

    /// <summary>
    /// Moves the messages that are in the error queue now to the end of their queue. Each leaves the error queue only
    /// after the broker has confirmed its copy. An interrupted call may leave one in both, and the inbox drops that
    /// duplicate. It needs no running consumer, and no database.
    /// </summary>
    /// <param name="options">The broker, the queue and the error queue, as the consumer has them.</param>
    /// <param name="cancellationToken">Leaves the remaining messages in the error queue.</param>
    /// <returns>The number of moved messages.</returns>
    /// <exception cref="IOException">The broker cannot be reached, or does not take a message.</exception>
    public static Task<int> RequeueParkedAsync(
        RabbitMqConsumerOptions options, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(options);
        return new ParkedMessages(options.Factory, options.Queue, RabbitMqConsumerOptions.Checked(options).ErrorQueue)
            .RequeueAsync(cancellationToken);
    }

    /// <summary>Begins to consume. It does not wait for the broker.</summary>
    public Task StartAsync(CancellationToken cancellationToken) => _consumer.StartAsync(cancellationToken);

    /// <summary>Finishes the delivered messages, and leaves all others in the queue.</summary>
    /// <param name="cancellationToken">Rolls the running handlers back instead.</param>
    public Task StopAsync(CancellationToken cancellationToken) => _consumer.StopAsync(cancellationToken);

    /// <summary>Stops, and gives the running handlers 30 seconds. Dispose of it before its runtime.</summary>
    public ValueTask DisposeAsync() => _consumer.DisposeAsync();

    /// <summary>Degraded while the consumer waits, a handler hangs, or the error queue has messages.</summary>
    public Task<HealthCheckResult> CheckHealthAsync(
        HealthCheckContext context, CancellationToken cancellationToken = default) =>
        _consumer.CheckHealthAsync(context, cancellationToken);
}
