using RabbitMQ.Client;
using RabbitMQ.Client.Events;

namespace Ccr.Messaging;

/// <summary>One connection with one subscription to a queue. It never rejects a message.</summary>
internal sealed class QueueSession(RabbitMqConsumerOptions options) : IAsyncDisposable
{
    private readonly CancellationTokenSource _closing = new();
    private Task _subscribing = Task.CompletedTask;
    private IChannel? _channel;

    /// <summary>The connection. Null until it is open.</summary>
    public BrokerConnection? Connection { get; private set; }

    /// <summary>Connects and subscribes.</summary>
    /// <param name="delivered">Gets the messages in their order.</param>
    /// <param name="ended">Gets the reason when the subscription ends. It may be called twice.</param>
    /// <param name="cancel">Ends the wait for the broker.</param>
    public Task SubscribeAsync(Action<QueueDelivery> delivered, Action<string> ended, CancellationToken cancel) =>
        _subscribing = OpenAsync(delivered, ended, cancel);

    /// <summary>
    /// Closes the channel first. When the broker confirms that, it has received all acknowledgements.
    /// </summary>
    public async ValueTask DisposeAsync()
    {
        await _closing.CancelAsync().ConfigureAwait(false);
        await _subscribing.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await Task.Run(() => _channel?.DisposeAsync().AsTask() ?? Task.CompletedTask)
            .WaitAsync(TimeSpan.FromSeconds(2)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await (Connection?.DisposeAsync().AsTask() ?? Task.CompletedTask).ConfigureAwait(false);
    }

    private async Task OpenAsync(Action<QueueDelivery> delivered, Action<string> ended, CancellationToken cancel)
    {
        Connection = await BrokerConnection.OpenAsync(options.Factory, $"Ccr consumer of {options.Queue}", cancel)
            .ConfigureAwait(false);
        IChannel channel = _channel = await Connection.CreateChannelAsync(cancel).ConfigureAwait(false);
        DeliverySource source = new(Connection, channel, _closing.Token);
        AsyncEventingBasicConsumer consumer = new(channel);
        consumer.ReceivedAsync += (_, delivery) =>
        {
            ReceivedMessage message = new(delivery.BasicProperties.MessageId ?? "", delivery.Body.ToArray())
            {
                Properties = delivery.BasicProperties,
                Exchange = delivery.Exchange,
                RoutingKey = delivery.RoutingKey,
            };
            delivered(QueueDelivery.Of(source, delivery.DeliveryTag, delivery.Redelivered, message, options.IdOf));
            return Task.CompletedTask;
        };

        // After a consumer timeout RabbitMQ 4.2 closes the channel, and 4.3 cancels the subscription.
        consumer.UnregisteredAsync += (_, _) => EndAsync(channel.CloseReason);
        channel.ChannelShutdownAsync += (_, reason) => EndAsync(reason);

        // The prefetch bounds the messages that the consumer keeps in memory.
        await channel.BasicQosAsync(0, (ushort)((2 * options.Concurrency) + 8), false, cancel).ConfigureAwait(false);
        await channel.BasicConsumeAsync(options.Queue, autoAck: false, consumer, cancel).ConfigureAwait(false);

        Task EndAsync(ShutdownEventArgs? reason)
        {
            ended(reason is null
                ? "RabbitMQ has cancelled the subscription. The queue may be gone, or the consumer timeout has passed."
                : $"The channel to RabbitMQ was closed: {reason.ReplyText}.");
            return Task.CompletedTask;
        }
    }
}
