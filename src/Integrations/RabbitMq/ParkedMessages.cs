using Ccr.Runtime.Messaging.Consuming;
using RabbitMQ.Client;

namespace Ccr.Messaging;

/// <summary>Counts the messages of an error queue, and moves them back to their queues.</summary>
/// <param name="factory">Has the connections' settings.</param>
/// <param name="queue">Gets the messages that do not name their queue.</param>
/// <param name="errorQueue">The error queue's name.</param>
internal sealed class ParkedMessages(IConnectionFactory factory, string queue, string errorQueue)
{
    /// <summary>Limits the wait for a confirmation, because a broker with an alarm confirms nothing.</summary>
    private static readonly TimeSpan ConfirmTimeout = TimeSpan.FromSeconds(30);

    public static string ErrorQueueOf(string queue) => $"{queue}.error";

    /// <summary>The length of the error queue, or null if it is missing.</summary>
    public async Task<uint?> CountAsync(CancellationToken cancel)
    {
        BrokerConnection connection =
            await BrokerConnection.OpenAsync(factory, $"Ccr count of {errorQueue}", cancel).ConfigureAwait(false);
        await using (connection.ConfigureAwait(false))
        {
            return await connection.GetLengthAsync(errorQueue, cancel).ConfigureAwait(false);
        }
    }

    public async Task<int> RequeueAsync(CancellationToken cancel)
    {
        BrokerConnection connection =
            await BrokerConnection.OpenAsync(factory, $"Ccr requeue of {errorQueue}", cancel).ConfigureAwait(false);
        BrokerLink publishing = new(factory, $"Ccr copies of {errorQueue}");
        await using (connection.ConfigureAwait(false))
        await using (publishing.ConfigureAwait(false))
        {
            // A message that is parked again meanwhile is not moved a second time.
            uint parked = await connection.GetLengthAsync(errorQueue, cancel).ConfigureAwait(false) ?? 0;
            await (parked > 0 ? CheckPublishingAsync(publishing, cancel) : Task.CompletedTask).ConfigureAwait(false);
            IChannel channel = await connection.CreateChannelAsync(cancel).ConfigureAwait(false);
            await using (channel.ConfigureAwait(false))
            {
                int moved = 0;
                while (moved < parked
                    && await channel.BasicGetAsync(errorQueue, false, cancel).ConfigureAwait(false) is { } got)
                {
                    await MoveAsync(channel, got, publishing, cancel).ConfigureAwait(false);
                    moved++;
                }

                // When the broker confirms the closing of the channel, it has received all acknowledgements.
                await channel.CloseAsync(cancel).ConfigureAwait(false);
                return moved;
            }
        }
    }

    /// <summary>
    /// Publishes a message that no queue gets, because an alarm blocks only the body of a publish. A parked message
    /// that is fetched during an alarm cannot be copied, and its return counts towards the delivery limit.
    /// </summary>
    private async Task CheckPublishingAsync(BrokerLink publishing, CancellationToken cancel)
    {
        BrokerConnection connection = await publishing.ConnectAsync().WaitAsync(cancel).ConfigureAwait(false);
        using CancellationTokenSource timeout =
            CancellationTokenSource.CreateLinkedTokenSource(cancel, connection.Blocked);
        timeout.CancelAfter(ConfirmTimeout);
        try
        {
            IChannel channel = await connection.SharedChannelAsync(timeout.Token).ConfigureAwait(false);
            await channel.BasicPublishAsync("", "", mandatory: false, new BasicProperties(), new byte[1], timeout.Token)
                .ConfigureAwait(false);
        }
        catch (Exception e) when (!cancel.IsCancellationRequested)
        {
            throw new IOException(
                $"The messages stay in {errorQueue}. {connection.Alarm ?? ErrorText.Of(e)}", e);
        }
    }

    private async Task MoveAsync(IChannel channel, BasicGetResult got, BrokerLink publishing, CancellationToken cancel)
    {
        MessageCopies copies = new(got.BasicProperties, got.Exchange, got.RoutingKey, got.Redelivered);
        string origin = copies.ParkedFrom ?? queue;
        try
        {
            await MoveToAsync(origin, copies.Requeued()).ConfigureAwait(false);
        }
        catch (Exception e) when (!cancel.IsCancellationRequested)
        {
            // Each failed call returns the message to the error queue. If Ccr has not created that queue, it may have a
            // delivery limit.
            await (copies.NeedsCopy ? MoveToAsync(errorQueue, copies.Renewed()) : Task.CompletedTask)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            throw new IOException(
                $"A message cannot be moved to {origin}, which may be full or missing. It stays in {errorQueue} "
                + $"with the later ones. {ErrorText.Of(e)}", e);
        }

        async Task MoveToAsync(string target, BasicProperties copy)
        {
            using CancellationTokenSource timeout = CancellationTokenSource.CreateLinkedTokenSource(cancel);
            timeout.CancelAfter(ConfirmTimeout);
            await CopyPublisher.PublishAsync(publishing, target, copy, got.Body, timeout.Token).ConfigureAwait(false);
            await channel.BasicAckAsync(got.DeliveryTag, multiple: false, CancellationToken.None).ConfigureAwait(false);
        }
    }
}
