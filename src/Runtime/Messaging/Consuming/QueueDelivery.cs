using System.Collections.ObjectModel;

namespace Ccr.Runtime.Messaging.Consuming;

/// <summary>A message that an <see cref="IQueueSession{TMessage}"/> has received, and not yet acknowledged.</summary>
/// <typeparam name="TMessage">What the handler gets.</typeparam>
/// <param name="id">The same in every delivery of the message. A message with an empty ID is parked.</param>
/// <param name="message">What the handler gets.</param>
public abstract class QueueDelivery<TMessage>(string id, TMessage message)
{
    /// <summary>The message's ID in the inbox.</summary>
    public string Id { get; } = id ?? "";

    /// <summary>What the handler gets.</summary>
    public TMessage Message => message;

    /// <summary>False only for a first delivery. The consumer counts the crashes of all other messages.</summary>
    public abstract bool IsRedelivered { get; }

    /// <summary>The consumer continues the trace in the headers "traceparent" and "tracestate".</summary>
    public virtual IReadOnlyDictionary<string, string> Headers => ReadOnlyDictionary<string, string>.Empty;

    /// <summary>The exception that has left the message without an ID, or null.</summary>
    internal Exception? IdError { get; init; }

    internal virtual string WhyNoId => "It has no ID, which the inbox needs.";

    /// <summary>Removes the message from its queue. An exception ends the session.</summary>
    public abstract Task AcknowledgeAsync();

    /// <summary>
    /// Returns when the error queue has stored a copy of the message durably. The consumer then acknowledges the
    /// message. After an exception it keeps the message, and calls this method again.
    /// </summary>
    /// <param name="reason">Why the message is parked. Store it with the copy.</param>
    /// <param name="cancellationToken">Cancelled when the consumer is aborted.</param>
    public abstract Task ParkAsync(string reason, CancellationToken cancellationToken);
}
