using Microsoft.Extensions.Logging;

namespace Ccr.Runtime.Messaging.Consuming;

/// <summary>The log events of a consumer.</summary>
internal static partial class ConsumerLog
{
    /// <summary>A consumer waits for a database, the broker or its queue.</summary>
    /// <remarks>Read the reason.</remarks>
    [LoggerMessage(1610, LogLevel.Warning, "The consumer of the queue {Queue} waits. {Reason}")]
    public static partial void ConsumerWaits(ILogger logger, string queue, string reason, Exception? exception);

    /// <summary>A consumer works again.</summary>
    [LoggerMessage(1611, LogLevel.Information, "The consumer of the queue {Queue} works again.")]
    public static partial void ConsumerWorks(ILogger logger, string queue);

    /// <summary>A consumer's handler has thrown, and is tried again.</summary>
    /// <remarks>Read the exception.</remarks>
    [LoggerMessage(
        1612, LogLevel.Warning, "The message {MessageId} of the queue {Queue} has failed once, and is tried again.")]
    public static partial void HandlerFailed(ILogger logger, string messageId, string queue, Exception exception);

    /// <summary>A message was moved to a consumer's error queue.</summary>
    /// <remarks>Read its header <c>ccr-error</c>. Do not purge that queue unread.</remarks>
    [LoggerMessage(1613, LogLevel.Error, "The message {MessageId} was moved to the queue {Queue}. {Reason}")]
    public static partial void MessageParked(
        ILogger logger, string messageId, string queue, string reason, Exception? exception);

    /// <summary>A message was copied to the end of its queue.</summary>
    /// <remarks>Find what returns it.</remarks>
    [LoggerMessage(
        1614, LogLevel.Warning,
        "The message {MessageId} has gone back to the queue {Queue} {Returns} times. It was copied to the end of that "
        + "queue, so that the delivery limit does not drop it. Later messages may overtake it.")]
    public static partial void MessageCopied(ILogger logger, string messageId, string queue, long returns);

    /// <summary>A process has ended while it handled a message.</summary>
    /// <remarks>Find the crash's cause. Do not purge the queue.</remarks>
    [LoggerMessage(
        1615, LogLevel.Warning,
        "A process has ended while it handled the message {MessageId} of the queue {Queue}. Noted crashes: {Crashes}.")]
    public static partial void MessageCrashed(ILogger logger, string messageId, string queue, int crashes);

    /// <summary>A handler has outlived its transaction.</summary>
    /// <remarks>Pass its token to every call.</remarks>
    [LoggerMessage(
        1616, LogLevel.Warning, "The handler of the message {MessageId} of the queue {Queue} is given up. {Reason}")]
    public static partial void HandlerHung(ILogger logger, string messageId, string queue, string reason);

    /// <summary>A consumer has dropped a duplicate.</summary>
    [LoggerMessage(
        1617, LogLevel.Information,
        "The message {MessageId} of the queue {Queue} is dropped, because one with that ID has been handled.")]
    public static partial void DuplicateDropped(ILogger logger, string messageId, string queue);
}
