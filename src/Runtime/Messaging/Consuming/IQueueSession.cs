namespace Ccr.Runtime.Messaging.Consuming;

/// <summary>
/// One connection of a <see cref="QueueConsumer{TMessage}"/> to its queue. Implement it to receive from another broker.
/// A session neither retries nor reconnects: after a failure the consumer disposes of it, and creates the next one.
/// </summary>
/// <remarks>
/// A delivered message must stay with the session until it is acknowledged, however long that takes. DisposeAsync
/// returns all other messages to the queue, and ends within a few seconds. It may be called during any other call.
/// </remarks>
/// <typeparam name="TMessage">What the handler gets.</typeparam>
public interface IQueueSession<TMessage> : IAsyncDisposable
{
    /// <summary>Connects, without receiving. Throw if the queue is missing, or could drop a returned message.</summary>
    /// <param name="delivered">Call it with each message, in the queue's order. It does not block.</param>
    /// <param name="lost">Call it with the reason when the session breaks. Later calls are ignored.</param>
    /// <param name="cancellationToken">Cancelled when the consumer stops.</param>
    Task OpenAsync(
        Action<QueueDelivery<TMessage>> delivered, Action<string> lost, CancellationToken cancellationToken);

    /// <summary>
    /// Begins to deliver, with at most <see cref="QueueConsumerOptions.Concurrency"/> unacknowledged messages. After a
    /// further call, the messages that were delivered before it no longer count against that limit.
    /// </summary>
    Task SubscribeAsync(CancellationToken cancellationToken);

    /// <summary>Returns after the last delivery. The delivered messages can still be acknowledged and parked.</summary>
    Task UnsubscribeAsync(CancellationToken cancellationToken);

    /// <summary>Counts the messages of the error queue, for the health report.</summary>
    Task<long> CountParkedAsync(CancellationToken cancellationToken);
}
