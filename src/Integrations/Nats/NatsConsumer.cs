using Ccr.Runtime.Messaging.Consuming;
using NATS.Client.Core;

namespace Ccr.Nats;

/// <summary>A consumer of NATS JetStream, for a program without a host. With a host, call AddNatsConsumer.</summary>
/// <param name="ccr">A runtime with an inbox.</param>
/// <param name="options">The broker, the stream and its consumer.</param>
/// <param name="handle">Runs in the transaction. It is not called for a duplicate.</param>
public sealed class NatsConsumer(
    CcrRuntime ccr, NatsConsumerOptions options, Func<NatsMessage, CancellationToken, Task> handle)
    : QueueConsumer<NatsMessage>(ccr, options, () => new NatsSession(options), handle)
{
    /// <summary>
    /// Gives the messages that are parked now to their consumer again. The stream's other consumers do not get them.
    /// An interrupted call may leave one both parked and requeued, and the inbox drops that duplicate. It needs no
    /// running consumer, and no database.
    /// </summary>
    /// <param name="options">The broker, the names and the error queue, as the consumer has them.</param>
    /// <param name="cancellationToken">Leaves the remaining messages parked.</param>
    /// <returns>The number of requeued messages.</returns>
    /// <exception cref="IOException">The broker cannot be reached, or does not take a message.</exception>
    public static async Task<int> RequeueParkedAsync(
        NatsConsumerOptions options, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(options);
        NatsLink link = new(options.Settings);
        await using (link.ConfigureAwait(false))
        {
            try
            {
                await link.Connected.WaitAsync(cancellationToken).ConfigureAwait(false);
                return await new ErrorStream(link, options).RequeueAsync(cancellationToken).ConfigureAwait(false);
            }
            catch (NatsException e)
            {
                throw new IOException(
                    $"Messages stay parked in {options.ErrorQueue}: {link.Denial ?? e.GetBaseException().Message}", e);
            }
        }
    }
}
