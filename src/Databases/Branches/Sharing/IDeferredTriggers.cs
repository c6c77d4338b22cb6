using Ccr.Protocol.Messages;

namespace Ccr.Databases.Branches.Sharing;

/// <summary>
/// Knows the settings of a shared session's writes. Deferred triggers run together at the commit, and each must see the
/// settings of its own write.
/// </summary>
internal interface IDeferredTriggers
{
    /// <summary>True if the session may need other settings for the commit.</summary>
    bool HasDeferredTriggers { get; }

    /// <summary>Gives the session the settings of the deferred triggers. Throws if they need different ones.</summary>
    ValueTask PrepareTriggersAsync(CancellationToken cancel);

    static Refusal Conflict(string setting) => new(RefusalCode.WrongState,
        $"A deferred trigger would run with another value of {setting} than its write had, because all connections "
        + "share one session. The transaction can only be rolled back. Execute SET CONSTRAINTS ALL IMMEDIATE before "
        + "the first write, or use one transaction for each tenant.");
}
