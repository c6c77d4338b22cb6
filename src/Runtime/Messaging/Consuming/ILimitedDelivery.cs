namespace Ccr.Runtime.Messaging.Consuming;

/// <summary>
/// A delivery from a queue whose delivery limit no client can read, as in RabbitMQ. The consumer protects such a
/// message with a copy.
/// </summary>
internal interface ILimitedDelivery
{
    /// <summary>How often the message has gone back to the queue.</summary>
    long Returns { get; }

    /// <summary>True if the broker may drop the message at its next return.</summary>
    bool NeedsCopy { get; }

    /// <summary>True if a copy may be in the queue, and can be told from a requeued message.</summary>
    bool MayHaveCopy { get; }

    /// <summary>True at the first delivery of a message that was parked before.</summary>
    bool IsRequeued { get; }

    /// <summary>Returns when the broker has confirmed a copy at the end of the queue.</summary>
    Task CopyAsync(CancellationToken cancel);
}
