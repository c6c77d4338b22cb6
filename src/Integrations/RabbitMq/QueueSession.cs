using Ccr.Runtime.Messaging.Consuming;
using RabbitMQ.Client;
using RabbitMQ.Client.Events;
using RabbitMQ.Client.Exceptions;

namespace Ccr.Messaging;

/// <summary>One channel that consumes a queue, and the connection for its copies. It never rejects a message.</summary>
internal sealed class QueueSession(RabbitMqConsumerOptions options, ErrorQueue errors)
    : IQueueSession<ReceivedMessage>, IAlarmSource
{
    private const string StreamRefusal = "The queue is a stream, and the consumer would skip all messages that arrive "
        + "while it is not subscribed. Bind a quorum queue, and consume that.";

    /// <summary>The numbers of the method basic.consume.</summary>
    private const int BasicClass = 60, ConsumeMethod = 20;

    /// <summary>
    /// AMQP does not show a queue's type. But a stream rejects a consumer's priority, and for all other queues 0 is the
    /// default.
    /// </summary>
    private static readonly Dictionary<string, object?> NotForStreams = new() { ["x-priority"] = 0 };

    private readonly CancellationTokenSource _closing = new();
    private Task _opening = Task.CompletedTask;
    private BrokerLink? _publishing;
    private BrokerConnection? _connection;
    private IChannel? _channel;
    private Func<Subscription>? _newSubscription;
    private Subscription? _current;

    public event Action<string?>? Alarmed;

    public Task OpenAsync(
        Action<QueueDelivery<ReceivedMessage>> delivered, Action<string> lost, CancellationToken cancellationToken)
    {
        _publishing = new(options.Factory, $"Ccr copies of {options.Queue}", Alarmed);
        return _opening = ConnectAsync(delivered, lost, cancellationToken);
    }

    public async Task<long> CountParkedAsync(CancellationToken cancellationToken) =>
        await errors.CountAsync(_connection!, cancellationToken).ConfigureAwait(false);

    /// <summary>
    /// Subscribes, and then cancels the previous subscription. In the other order an auto-delete queue would vanish.
    /// </summary>
    public async Task SubscribeAsync(CancellationToken cancellationToken)
    {
        (Subscription? previous, _current) = (_current, _newSubscription!());
        try
        {
            await _current.BeginAsync(options.Queue, cancellationToken).ConfigureAwait(false);
        }
        catch (OperationInterruptedException e) when (IsOfStream(e.ShutdownReason))
        {
            throw new IOException(StreamRefusal, e);
        }

        await (previous?.CancelAsync(cancellationToken) ?? Task.CompletedTask).ConfigureAwait(false);
    }

    /// <summary>Returns after the last delivery. The delivered messages can still be acknowledged.</summary>
    public Task UnsubscribeAsync(CancellationToken cancellationToken) =>
        Interlocked.Exchange(ref _current, null)!.CancelAsync(cancellationToken);

    /// <summary>
    /// Closes the channel first. When the broker confirms that, it has received all acknowledgements.
    /// </summary>
    public async ValueTask DisposeAsync()
    {
        await _closing.CancelAsync().ConfigureAwait(false);
        await _opening.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Task publishing = _publishing?.DisposeAsync().AsTask() ?? Task.CompletedTask;
        await Task.Run(() => _channel?.DisposeAsync().AsTask() ?? Task.CompletedTask)
            .WaitAsync(TimeSpan.FromSeconds(2)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await Task.WhenAll(_connection?.DisposeAsync().AsTask() ?? Task.CompletedTask, publishing)
            .ConfigureAwait(false);
    }

    private static bool IsOfStream(ShutdownEventArgs? reason) =>
        reason is { ReplyCode: Constants.PreconditionFailed, ClassId: BasicClass, MethodId: ConsumeMethod };

    private async Task ConnectAsync(
        Action<QueueDelivery<ReceivedMessage>> delivered, Action<string> ended, CancellationToken cancel)
    {
        _connection = await BrokerConnection.OpenAsync(options.Factory, $"Ccr consumer of {options.Queue}", cancel)
            .ConfigureAwait(false);
        IChannel channel = _channel = await _connection.CreateChannelAsync(cancel).ConfigureAwait(false);
        DeliverySource source = new(options.Queue, _connection, channel, _publishing!, errors, _closing.Token);
        _newSubscription = () => new Subscription(channel, ReceiveAsync, EndAsync);

        // After a consumer timeout RabbitMQ 4.2 closes the channel, and 4.3 cancels the subscription.
        channel.ChannelShutdownAsync += (_, reason) => EndAsync(reason);
        await channel.BasicQosAsync(0, (ushort)options.Concurrency, false, cancel).ConfigureAwait(false);

        Task ReceiveAsync(object sender, BasicDeliverEventArgs got)
        {
            delivered(QueueDelivery.Of(source, got, options.IdOf));
            return Task.CompletedTask;
        }

        Task EndAsync(ShutdownEventArgs? reason)
        {
            ended(reason is null
                ? "RabbitMQ has cancelled the subscription. The queue may be gone, or the consumer timeout has passed."
                : IsOfStream(reason) ? StreamRefusal
                : $"The channel to RabbitMQ was closed: {reason.ReplyText}.");
            return Task.CompletedTask;
        }
    }

    /// <summary>One consumer tag. The client reports its end in order with its deliveries.</summary>
    private sealed class Subscription(
        IChannel channel, AsyncEventHandler<BasicDeliverEventArgs> received, Func<ShutdownEventArgs?, Task> lost)
    {
        private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
        private volatile bool _isCancelled;
        private string _tag = "";

        public async Task BeginAsync(string queue, CancellationToken cancel)
        {
            AsyncEventingBasicConsumer consumer = new(channel);
            consumer.ReceivedAsync += received;
            consumer.UnregisteredAsync += (_, _) =>
            {
                _ended.TrySetResult();
                return _isCancelled ? Task.CompletedTask : lost(channel.CloseReason);
            };
            _tag = await channel.BasicConsumeAsync(
                queue, autoAck: false, "", noLocal: false, exclusive: false, NotForStreams, consumer, cancel)
                .ConfigureAwait(false);
        }

        public async Task CancelAsync(CancellationToken cancel)
        {
            _isCancelled = true;
            await channel.BasicCancelAsync(_tag, noWait: false, cancel).ConfigureAwait(false);
            await _ended.Task.WaitAsync(cancel).ConfigureAwait(false);
        }
    }
}
