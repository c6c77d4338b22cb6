using RabbitMQ.Client;

namespace Ccr.Messaging;

/// <summary>Moves the messages of an error queue back to the queues from which they were parked.</summary>
internal static class ParkedMessages
{
    /// <summary>Limits the wait for a confirmation, because a broker with an alarm confirms nothing.</summary>
    private static readonly TimeSpan ConfirmTimeout = TimeSpan.FromSeconds(30);

    public static async Task<int> RequeueAsync(RabbitMqConsumerOptions options, CancellationToken cancel)
    {
        BrokerConnection connection = await BrokerConnection
            .OpenAsync(options.Factory, $"Ccr requeue of {options.ErrorQueue}", cancel).ConfigureAwait(false);
        await using (connection.ConfigureAwait(false))
        {
            // A message that is parked again meanwhile is not moved a second time.
            uint parked =
                await ErrorQueue.GetLengthAsync(connection, options.ErrorQueue, cancel).ConfigureAwait(false) ?? 0;
            IChannel channel = await connection.CreateChannelAsync(cancel).ConfigureAwait(false);
            await using (channel.ConfigureAwait(false))
            {
                DeliverySource source = new(connection, channel, cancel);
                int moved = 0;
                while (moved < parked
                    && await channel.BasicGetAsync(options.ErrorQueue, false, cancel).ConfigureAwait(false) is { } got)
                {
                    ReceivedMessage message = new(got.BasicProperties.MessageId ?? "", got.Body)
                    {
                        Properties = got.BasicProperties,
                        Exchange = got.Exchange,
                        RoutingKey = got.RoutingKey,
                    };
                    await MoveAsync(QueueDelivery.Of(source, got.DeliveryTag, got.Redelivered, message, null), options)
                        .ConfigureAwait(false);
                    moved++;
                }

                // When the broker confirms the closing of the channel, it has received all acknowledgements.
                await channel.CloseAsync(cancel).ConfigureAwait(false);
                return moved;
            }
        }
    }

    private static async Task MoveAsync(QueueDelivery delivery, RabbitMqConsumerOptions options)
    {
        string queue = delivery.ParkedFrom ?? options.Queue;
        try
        {
            await MoveToAsync(queue, delivery.Requeued()).ConfigureAwait(false);
        }
        catch (Exception e) when (!delivery.Source.Closing.IsCancellationRequested)
        {
            // Each failed call returns the message to the error queue. If Ccr has not created that queue, it may have a
            // delivery limit.
            await (delivery.NearsDeliveryLimit
                ? MoveToAsync(options.ErrorQueue, delivery.Renewed())
                : Task.CompletedTask).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            throw new IOException(
                $"A message cannot be moved to {queue}, which may be full or missing. It stays in {options.ErrorQueue} "
                + $"with the later ones. {BrokerConnection.Describe(e)}", e);
        }

        async Task MoveToAsync(string target, BasicProperties copy)
        {
            using CancellationTokenSource timeout =
                CancellationTokenSource.CreateLinkedTokenSource(delivery.Source.Closing);
            timeout.CancelAfter(ConfirmTimeout);
            await delivery.MoveAsync(target, copy, timeout.Token).ConfigureAwait(false);
        }
    }
}
