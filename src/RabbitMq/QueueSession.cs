using System.Globalization;
using System.Threading.Channels;
using RabbitMQ.Client;
using RabbitMQ.Client.Events;
using RabbitMQ.Client.Exceptions;

namespace Ccr.Messaging;

/// <summary>A message that the broker waits to have acknowledged.</summary>
/// <param name="Tag">Its delivery tag.</param>
/// <param name="Message">Its ID is empty if it has none.</param>
/// <param name="Returns">How often it has gone back to the queue, which the broker limits.</param>
/// <param name="AllReturns">The same, together with the returns of the messages of which it is a copy.</param>
internal sealed record QueueDelivery(ulong Tag, ReceivedMessage Message, long Returns, long AllReturns);

/// <summary>One subscription to a queue, until its channel ends. It never rejects a message.</summary>
internal sealed class QueueSession(BrokerConnection connection, RabbitMqConsumerOptions options) : IAsyncDisposable
{
    /// <summary>The names of the headers of a copy.</summary>
    private const string Exchange = "ccr-exchange", RoutingKey = "ccr-routing-key", Returns = "ccr-returns",
        Error = "ccr-error";

    private const string DeliveryCount = "x-delivery-count";
    private const int ErrorCharsMax = 2_000;

    /// <summary>Each restart or lost connection returns a message. By default the broker drops it after 20.</summary>
    private const int ReturnsOfRenewal = 4;

    private static readonly TimeSpan RenewalTimeout = TimeSpan.FromSeconds(10);

    private readonly Channel<QueueDelivery> _received = Channel.CreateUnbounded<QueueDelivery>(); // by the prefetch
    private readonly CancellationTokenSource _ended = new();
    private IChannel? _channel;

    public ChannelReader<QueueDelivery> Received => _received.Reader;

    /// <summary>Cancelled when the broker has taken the messages back.</summary>
    public CancellationToken Ended => _ended.Token;

    public string WhyEnded { get; private set; } = "RabbitMQ has cancelled the subscription. The queue may be gone.";

    /// <summary>Null if the queue does not exist.</summary>
    public static async Task<uint?> CountAsync(BrokerConnection connection, string queue, CancellationToken cancel)
    {
        IChannel channel = await connection.CreateChannelAsync(cancel).ConfigureAwait(false);
        try
        {
            return await channel.MessageCountAsync(queue, cancel).ConfigureAwait(false);
        }
        catch (OperationInterruptedException e) when (e.ShutdownReason?.ReplyCode == Constants.NotFound)
        {
            return null;
        }
        finally
        {
            BrokerConnection.Close(channel);
        }
    }

    public async Task SubscribeAsync(CancellationToken cancel)
    {
        _channel = await connection.CreateChannelAsync(cancel).ConfigureAwait(false);
        AsyncEventingBasicConsumer consumer = new(_channel);
        consumer.ReceivedAsync += (_, delivery) => ReceiveAsync(Read(delivery));
        consumer.UnregisteredAsync += (_, _) => _ended.CancelAsync();
        _channel.ChannelShutdownAsync += (_, reason) =>
        {
            WhyEnded = $"The channel to RabbitMQ was closed: {reason.ReplyText}.";
            return _ended.CancelAsync();
        };
        await _channel.BasicQosAsync(0, (ushort)((2 * options.Concurrency) + 8), false, cancel).ConfigureAwait(false);
        await _channel.BasicConsumeAsync(options.Queue, autoAck: false, consumer, cancel).ConfigureAwait(false);
    }

    public ValueTask AcknowledgeAsync(QueueDelivery delivery) =>
        _channel!.BasicAckAsync(delivery.Tag, multiple: false, CancellationToken.None);

    /// <summary>Moves a message to the error queue, where it does not expire.</summary>
    public async Task ParkAsync(QueueDelivery delivery, string why, CancellationToken cancel)
    {
        if (await CountAsync(connection, options.ErrorQueue, cancel).ConfigureAwait(false) is null
            && !await TryDeclareAsync(hasDeliveryLimit: false, cancel).ConfigureAwait(false))
        {
            await TryDeclareAsync(hasDeliveryLimit: true, cancel).ConfigureAwait(false);
        }

        BasicProperties copy = CopyOf(delivery);
        copy.ClearExpiration();
        copy.Headers![Error] = string.Concat(why.EnumerateRunes().Take(ErrorCharsMax));
        await MoveAsync(delivery, options.ErrorQueue, copy, cancel).ConfigureAwait(false);
    }

    /// <summary>The broker has the acknowledgements when it confirms the end of the channel.</summary>
    public async ValueTask DisposeAsync() => await Task.Run(() => _channel?.DisposeAsync().AsTask())
        .WaitAsync(TimeSpan.FromSeconds(2)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    private static QueueDelivery Read(BasicDeliverEventArgs delivery)
    {
        IDictionary<string, object?>? all = delivery.BasicProperties.Headers;
        ReceivedMessage message = new(delivery.BasicProperties.MessageId ?? "", delivery.Body.ToArray())
        {
            Properties = delivery.BasicProperties,
            Exchange = delivery.Exchange,
            RoutingKey = delivery.RoutingKey,
        };
        if (all?.ContainsKey(RoutingKey) == true && message.Headers is var texts)
        {
            message = message with
            {
                Exchange = texts.GetValueOrDefault(Exchange, ""),
                RoutingKey = texts.GetValueOrDefault(RoutingKey, ""),
            };
        }

        return new(delivery.DeliveryTag, message, NumberOf(DeliveryCount), NumberOf(DeliveryCount) + NumberOf(Returns));

        long NumberOf(string header) => all is not null && all.TryGetValue(header, out object? value)
            && value is int or long ? Convert.ToInt64(value, CultureInfo.InvariantCulture) : 0;
    }

    /// <summary>The broker would route a copy by CC too, and would refuse the ID of another user.</summary>
    private static BasicProperties CopyOf(QueueDelivery delivery)
    {
        ReceivedMessage message = delivery.Message;
        Dictionary<string, object?> headers = (message.Properties.Headers ?? new Dictionary<string, object?>())
            .Where(header => header.Key is not ("CC" or "BCC" or DeliveryCount or Returns)).ToDictionary();
        (headers[Exchange], headers[RoutingKey]) = (message.Exchange, message.RoutingKey);
        return new BasicProperties(message.Properties) { Headers = headers, UserId = null, Persistent = true };
    }

    /// <summary>A message that nears the delivery limit is replaced by a copy, for which the count is 0.</summary>
    private async Task ReceiveAsync(QueueDelivery delivery)
    {
        if (delivery.Returns >= ReturnsOfRenewal)
        {
            BasicProperties copy = CopyOf(delivery);
            copy.Headers![Returns] = delivery.AllReturns;
            using CancellationTokenSource late = new(RenewalTimeout);
            Task renewal = MoveAsync(delivery, options.Queue, copy, late.Token);
            await renewal.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (renewal.IsCompletedSuccessfully)
            {
                return; // otherwise the queue may be full
            }
        }

        _received.Writer.TryWrite(delivery);
    }

    /// <summary>By default RabbitMQ 4 drops a message that was looked at 20 times. Version 3 refuses the -1.</summary>
    private async Task<bool> TryDeclareAsync(bool hasDeliveryLimit, CancellationToken cancel)
    {
        Dictionary<string, object?> arguments = new() { ["x-queue-type"] = "quorum" };
        _ = hasDeliveryLimit || arguments.TryAdd("x-delivery-limit", -1);
        IChannel channel = await connection.SharedChannelAsync(cancel).ConfigureAwait(false);
        try
        {
            await channel.QueueDeclareAsync(
                options.ErrorQueue, durable: true, exclusive: false, autoDelete: false, arguments,
                cancellationToken: cancel).ConfigureAwait(false);
            return true;
        }
        catch (OperationInterruptedException e) when (e.ShutdownReason?.ReplyCode == Constants.PreconditionFailed)
        {
            return false;
        }
    }

    /// <summary>A refusal closes the channel of the publish, so that is not the channel of the subscription.</summary>
    private async Task MoveAsync(QueueDelivery delivery, string queue, BasicProperties copy, CancellationToken cancel)
    {
        IChannel channel = await connection.SharedChannelAsync(cancel).ConfigureAwait(false);
        await channel.BasicPublishAsync("", queue, mandatory: true, copy, delivery.Message.Body, cancel)
            .ConfigureAwait(false);
        await AcknowledgeAsync(delivery).ConfigureAwait(false);
    }
}
