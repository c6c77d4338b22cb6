using Ccr.Client;

namespace Ccr.Messaging;

/// <summary>
/// The I/O that a <see cref="ConsumerMachine"/> requests. The caller reports each result to a method of the machine.
/// </summary>
internal enum StepKind
{
    /// <summary>Probe the inbox, the step's dependencies and the noted dependencies. Then call Probed.</summary>
    Probe,

    /// <summary>Subscribe to the queue. Then call Subscribed or Lost. Deliveries may arrive before that.</summary>
    Subscribe,

    /// <summary>Close the channel, which returns its messages to the queue. Then call Closed.</summary>
    Close,

    /// <summary>Read the crash notes of a redelivered message. Then call Counted.</summary>
    CountCrashes,

    /// <summary>Run the handler. Call Entered when it begins, and Ended after the attempt.</summary>
    Run,

    /// <summary>Acknowledge the message. Then call Settled.</summary>
    Acknowledge,

    /// <summary>Move the message to the error queue. Then call Settled or NotParked.</summary>
    Park,

    /// <summary>Replace the message with a copy at the end of its queue. Then call Renewed.</summary>
    Renew,

    /// <summary>Log the first counted failure of a message. No result is reported.</summary>
    ReportFailure,

    /// <summary>Clean up, because the consumer has stopped. No result is reported.</summary>
    Finish,
}

/// <summary>One piece of I/O. Steps may run concurrently.</summary>
internal readonly record struct ConsumerStep(StepKind Kind, HeldMessage? Message = null, Need[]? Needs = null);
