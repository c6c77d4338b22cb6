using System.Collections.Concurrent;
using System.Diagnostics;
using Ccr.Resources.Xa;
using Ccr.Runtime.Messaging.Consuming;
using RabbitMQ.Client;
using RabbitMQ.Client.Exceptions;

namespace Ccr.Messaging;

/// <summary>
/// Sends an outbox's messages to RabbitMQ. The messages are persistent, and each waits for the broker's confirmation.
/// The destination is the routing key, and the ID is the property message_id. The sender declares no queue.
/// </summary>
public sealed class RabbitMqSender : IMessageSender, IAsyncDisposable, IDisposable
{
    private const int IsolatedMax = 10_000, OwnChannelsMax = 100;
    private const string DirectReplyPrefix = "amq.rabbitmq.reply-to.";

    private readonly BrokerLink _link;
    private readonly SemaphoreSlim _ownChannels = new(OwnChannelsMax);

    /// <summary>The routes that have closed a channel, or have hung. They do not use the shared channel.</summary>
    private readonly ConcurrentDictionary<(string Exchange, string Key), bool> _isolated = [];

    /// <summary>Creates a sender. It connects when it first sends, and again after a failure.</summary>
    /// <param name="broker">An address such as amqp://user:password@host:5672/vhost, or amqps://.</param>
    public RabbitMqSender(Uri broker)
        : this(BrokerConnection.FactoryOf(broker))
    {
    }

    /// <summary>Creates a sender with the connection settings of a factory, such as a client certificate.</summary>
    public RabbitMqSender(IConnectionFactory factory) =>
        _link = new(factory ?? throw new ArgumentNullException(nameof(factory)), "Ccr outbox");

    /// <summary>The exchange for messages that name none. With the default, a destination is a queue's name.</summary>
    public string Exchange { get; init; } = "";

    /// <inheritdoc/>
    public bool AcceptsConcurrentCalls => true;

    /// <inheritdoc/>
    public async Task<IReadOnlyList<RejectedMessage>> SendAsync(
        IReadOnlyList<OutboxMessage> messages, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(messages);
        ObjectDisposedException.ThrowIf(_link.IsDisposed, this);
        (BrokerConnection? connection, long responses) = (null, 0);
        try
        {
            connection = await _link.ConnectAsync().WaitAsync(cancellationToken).ConfigureAwait(false);
            connection.Blocked.ThrowIfCancellationRequested();
            responses = connection.Responses;
            using CancellationTokenSource linked =
                CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, connection.Blocked);
            RejectedMessage[][] results = await Task.WhenAll(messages.GroupBy(RouteOf)
                .Select(route => SendRouteAsync(connection, [.. route], linked.Token))).ConfigureAwait(false);
            return InOrderOf(messages, [.. results.SelectMany(one => one)]);
        }
        catch (Exception e) when (connection?.Alarm is { } alarm)
        {
            throw new IOException(alarm, e);
        }
        catch (Exception e)
        {
            if (cancellationToken.IsCancellationRequested && connection?.Responses == responses)
            {
                _ = connection.DisposeAsync().AsTask(); // the whole connection may be dead
            }

            cancellationToken.ThrowIfCancellationRequested();
            throw new IOException(ErrorText.Of(e), e); // an outage, which counts against no message
        }
    }

    /// <summary>Closes the connection. Dispose of the sender after the runtime that uses it.</summary>
    public ValueTask DisposeAsync() => _link.DisposeAsync();

    /// <inheritdoc cref="DisposeAsync"/>
    public void Dispose() => Blocking.Run(DisposeAsync().AsTask());

    private static RejectedMessage[] InOrderOf(IReadOnlyList<OutboxMessage> messages, RejectedMessage[] rejected)
    {
        ILookup<OutboxMessage, RejectedMessage> byMessage = rejected.ToLookup<RejectedMessage, OutboxMessage>(
            one => one.Message, ReferenceEqualityComparer.Instance);
        return rejected is [] ? [] : [.. messages.SelectMany(one => byMessage[one].Take(1))];
    }

    private static bool IsRefusal(IChannel channel) => channel.CloseReason is
    {
        ReplyCode: Constants.AccessRefused or Constants.NotFound or Constants.PreconditionFailed,
    };

    private (string Exchange, string Key) RouteOf(OutboxMessage message) =>
        (message.Exchange ?? Exchange, message.Destination);

    private async Task<RejectedMessage[]> SendRouteAsync(
        BrokerConnection connection, OutboxMessage[] messages, CancellationToken cancellation)
    {
        (string, string) route = RouteOf(messages[0]);
        if (!_isolated.ContainsKey(route))
        {
            IChannel shared = await connection.SharedChannelAsync(cancellation).ConfigureAwait(false);
            try
            {
                return await PublishAsync(connection, shared, messages, cancellation).ConfigureAwait(false);
            }
            catch (Exception) when (IsRefusal(shared))
            {
                // One message has closed the channel, and the broker does not report which.
            }
            catch (OperationCanceledException)
            {
                Isolate(route); // a queue that does not confirm would in the end block the channel
                throw;
            }
        }

        Isolate(route);
        using SemaphoreLease turn = await _ownChannels.EnterAsync(cancellation).ConfigureAwait(false);
        RejectedMessage[] rejected = await SendIsolatedAsync(connection, messages, cancellation).ConfigureAwait(false);
        _ = rejected is [] && _isolated.TryRemove(route, out _);
        return rejected;
    }

    private void Isolate((string, string) route)
    {
        if (_isolated.Count >= IsolatedMax)
        {
            _isolated.Clear();
        }

        _isolated[route] = true;
    }

    /// <summary>
    /// Sends the messages of one route on a separate channel, so that a refusal can be attributed to them.
    /// </summary>
    private async Task<RejectedMessage[]> SendIsolatedAsync(
        BrokerConnection connection, OutboxMessage[] messages, CancellationToken cancellation)
    {
        IChannel channel = await connection.CreateChannelAsync(cancellation).ConfigureAwait(false);
        try
        {
            return await PublishAsync(connection, channel, messages, cancellation).ConfigureAwait(false);
        }
        catch (Exception) when (IsRefusal(channel) && channel.CloseReason is { } reason
            && (reason.ReplyCode != Constants.NotFound || messages[0].Exchange is not null))
        {
            // A missing permission or exchange can be added later. A message that is too large fails forever.
            bool isRouteError = reason.ReplyCode != Constants.PreconditionFailed;
            int half = messages.Length / 2;
            return isRouteError || half == 0
                ? [.. messages.Select(one => new RejectedMessage(one, reason.ReplyText) { TryLater = isRouteError })]
                :
                [
                    .. await SendIsolatedAsync(connection, messages[..half], cancellation).ConfigureAwait(false),
                    .. await SendIsolatedAsync(connection, messages[half..], cancellation).ConfigureAwait(false),
                ];
        }
        finally
        {
            BrokerConnection.Close(channel);
        }
    }

    private async Task<RejectedMessage[]> PublishAsync(
        BrokerConnection connection, IChannel channel, OutboxMessage[] messages, CancellationToken cancellation)
    {
        RejectedMessage?[] results = await Task.WhenAll(messages.Select(PublishOneAsync)).ConfigureAwait(false);
        return [.. results.OfType<RejectedMessage>()];

        async Task<RejectedMessage?> PublishOneAsync(OutboxMessage message)
        {
            if (AmqpMessages.PropertiesOf(message) is not { } properties)
            {
                return new RejectedMessage(message, AmqpMessages.TooLong);
            }

            (string exchange, string key) = RouteOf(message);
            using Activity? span = MessageSpans.StartSending(message);
            RejectedMessage? rejected = null;

            // Up to 4.1, RabbitMQ returns a mandatory direct reply even if it has delivered that reply.
            bool isMandatory = message.Mandatory
                && !(exchange.Length == 0 && key.StartsWith(DirectReplyPrefix, StringComparison.Ordinal));
            try
            {
                await channel.BasicPublishAsync(exchange, key, isMandatory, properties, message.Body, cancellation)
                    .ConfigureAwait(false);
            }
            catch (PublishException e)
            {
                string why = e.IsReturn
                    ? $"RabbitMQ has no queue for the routing key '{key}' at the exchange '{exchange}'."
                    : "RabbitMQ did not accept the message (basic.nack). Its queue may be full, or may have no quorum.";
                rejected = new RejectedMessage(message, why) { TryLater = true };
            }

            connection.CountResponse();
            return rejected;
        }
    }
}
