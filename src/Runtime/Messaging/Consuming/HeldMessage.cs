namespace Ccr.Messaging;

/// <summary>A message that a broker has delivered, and that is not yet acknowledged.</summary>
/// <param name="id">The message's ID in the inbox.</param>
internal class HeldMessage(string id)
{
    public string Id => id;

    /// <summary>True if the message was delivered before, so it may have crashed a process.</summary>
    public bool IsRedelivered { get; init; }

    /// <summary>True if the broker may drop the message at its next return, and a copy is still to be made.</summary>
    public bool NeedsCopy { get; set; }

    /// <summary>True if the broker may drop the message at its next return, and has refused its copy.</summary>
    public bool LacksCopy { get; set; }

    /// <summary>True if the broker has confirmed a copy of this delivery at the end of the queue.</summary>
    public bool IsCopied { get; set; }

    public MessageTally Tally { get; set; } = new();

    /// <summary>The message's position in the order of delivery.</summary>
    public long Number { get; set; }

    /// <summary>When the message may be tried again.</summary>
    public long DueMs { get; set; }

    /// <summary>The noted attempts that have not ended. Null until the notes are read.</summary>
    public int? Crashes { get; set; }

    /// <summary>True if the message's subscription has ended, so the message is back in the broker's queue.</summary>
    public bool IsReturned { get; set; }
}

/// <summary>The failures of a message in this process. They outlast a subscription.</summary>
internal sealed class MessageTally
{
    /// <summary>The failed attempts that count against the message.</summary>
    public int Attempts { get; set; }

    /// <summary>The runs of the message's handler that a conflict has ended.</summary>
    public int Conflicts { get; set; }

    /// <summary>The attempts that have ended with <see cref="AttemptEnd.Interrupted"/>.</summary>
    public int Interruptions { get; set; }

    public Exception? LastError { get; set; }

    /// <summary>Set once the message belongs in the error queue.</summary>
    public ParkReason? Verdict { get; set; }

    public int FailedParks { get; set; }

    /// <summary>True if a copy of the message may still arrive after the message has left the queue.</summary>
    public bool HasSpareCopy { get; set; }
}

/// <summary>Why a message goes to the error queue.</summary>
internal enum ParkReason
{
    /// <summary>The message has no ID, so the inbox cannot record it.</summary>
    NoId,

    /// <summary>The message has used up its attempts.</summary>
    Failures,

    /// <summary>Another attempt would repeat an effect outside the transaction.</summary>
    EffectOutside,

    /// <summary>The message keeps crashing the process.</summary>
    Crashes,
}
