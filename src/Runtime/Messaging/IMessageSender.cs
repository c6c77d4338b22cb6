namespace Ccr.Messaging;

/// <summary>Hands the messages of an <see cref="Outbox"/> to a broker.</summary>
public interface IMessageSender
{
    /// <summary>
    /// True if calls may overlap. Each call then has the messages of one destination, and a destination that is slow
    /// delays no other. The default is false.
    /// </summary>
    bool AcceptsConcurrentCalls => false;

    /// <summary>
    /// Sends a batch, and returns when the broker has stored each message durably or has rejected it. If the broker
    /// is unavailable, throw an <see cref="IOException"/>: the batch is then sent again, and no message counts as
    /// failed. Socket errors and timeouts mean the same. Other exceptions count against the messages that cause them.
    /// </summary>
    /// <remarks>
    /// A batch has at most one message of each key, so its order does not matter. Calls are made outside any
    /// transaction, and one at a time unless <see cref="AcceptsConcurrentCalls"/> is true.
    /// </remarks>
    /// <param name="messages">At least one message.</param>
    /// <param name="cancellationToken">Cancelled when the call takes too long, or the program stops.</param>
    /// <returns>The messages that the broker rejected; usually none. Ccr deletes all others from the outbox.</returns>
    Task<IReadOnlyList<RejectedMessage>> SendAsync(
        IReadOnlyList<OutboxMessage> messages, CancellationToken cancellationToken);
}

/// <summary>A message that a working broker did not accept. It is retried, and then becomes a dead letter.</summary>
/// <param name="Message">One of the batch's messages.</param>
/// <param name="Reason">The broker's reason. Operators see it.</param>
public sealed record RejectedMessage(OutboxMessage Message, string Reason)
{
    /// <summary>
    /// True if the cause can pass, as with a full queue. The message is then retried for as long as it takes, with
    /// growing pauses, and never becomes a dead letter.
    /// </summary>
    public bool TryLater { get; init; }
}
