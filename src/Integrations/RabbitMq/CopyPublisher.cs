using RabbitMQ.Client;

namespace Ccr.Messaging;

/// <summary>
/// Publishes copies of delivered messages on another connection than theirs. An alarm blocks a connection that has
/// published, also its acknowledgements. An invalid publish closes it, which would return all of its deliveries.
/// </summary>
internal static class CopyPublisher
{
    /// <summary>Room in a frame for the client's own headers: the sequence number and the trace context.</summary>
    private const int ClientHeaderBytes = 1_024;

    /// <summary>Returns when the broker has confirmed the copy. It may remove headers to fit the frame.</summary>
    public static async Task PublishAsync(
        BrokerLink link, string queue, BasicProperties copy, ReadOnlyMemory<byte> body, CancellationToken cancel)
    {
        BrokerConnection connection = await link.ConnectAsync().WaitAsync(cancel).ConfigureAwait(false);
        try
        {
            if (CopyHeaders.BytesOf(copy) + ClientHeaderBytes <= connection.FrameMax)
            {
                IChannel channel = await connection.SharedChannelAsync(cancel).ConfigureAwait(false);
                await channel.BasicPublishAsync("", queue, mandatory: true, copy, body, cancel).ConfigureAwait(false);
            }
            else
            {
                CopyHeaders.Fit(copy, connection.FrameMax);
                await PublishUntrackedAsync(connection, queue, copy, body, cancel).ConfigureAwait(false);
            }
        }
        catch (OperationCanceledException e) when (connection.Alarm is { } alarm)
        {
            throw new OperationCanceledException(alarm, e, e.CancellationToken);
        }
    }

    /// <summary>The channel has only this publish, so each response belongs to it. A return comes first.</summary>
    private static async Task PublishUntrackedAsync(
        BrokerConnection connection, string queue, BasicProperties copy, ReadOnlyMemory<byte> body,
        CancellationToken cancel)
    {
        TaskCompletionSource<string?> response = new(TaskCreationOptions.RunContinuationsAsynchronously);
        IChannel channel = await connection.CreateUntrackedChannelAsync(cancel).ConfigureAwait(false);
        try
        {
            channel.BasicAcksAsync += (_, _) => RespondAsync(null);
            channel.BasicNacksAsync += (_, _) => RespondAsync("RabbitMQ did not accept the message (basic.nack).");
            channel.BasicReturnAsync += (_, _) => RespondAsync($"RabbitMQ has no queue {queue}.");
            channel.ChannelShutdownAsync += (_, reason) => RespondAsync(reason.ReplyText);
            await channel.BasicPublishAsync("", queue, mandatory: true, copy, body, cancel).ConfigureAwait(false);
            if (await response.Task.WaitAsync(cancel).ConfigureAwait(false) is { } refusal)
            {
                throw new IOException(refusal);
            }
        }
        finally
        {
            BrokerConnection.Close(channel);
        }

        Task RespondAsync(string? refusal) => Task.FromResult(response.TrySetResult(refusal));
    }
}
