using Microsoft.Extensions.Logging;

namespace Ccr.Messaging;

/// <summary>What the operator is told about a consumer.</summary>
internal static partial class ConsumerLog
{
    /// <summary>A consumer waits for a database, the broker or its queue.</summary>
    /// <remarks>Read the reason. Do not purge the queue.</remarks>
    [LoggerMessage(1610, LogLevel.Warning, "The consumer of the queue {Queue} waits. No message is lost. {Reason}")]
    public static partial void ConsumerWaits(ILogger logger, string queue, string reason, Exception? exception);

    /// <summary>A consumer works again.</summary>
    [LoggerMessage(1611, LogLevel.Information, "The consumer of the queue {Queue} works again.")]
    public static partial void ConsumerWorks(ILogger logger, string queue);

    /// <summary>A consumer's handler has thrown, and is tried again.</summary>
    /// <remarks>Read the exception. Do not publish the message again.</remarks>
    [LoggerMessage(
        1612, LogLevel.Warning, "The message {MessageId} of the queue {Queue} has failed once, and is tried again.")]
    public static partial void HandlerFailed(ILogger logger, string messageId, string queue, Exception exception);

    /// <summary>A message was moved to a consumer's error queue.</summary>
    /// <remarks>Read its header <c>ccr-error</c>. Do not purge that queue unread.</remarks>
    [LoggerMessage(1613, LogLevel.Error, "The message {MessageId} was moved to the queue {Queue}. {Reason}")]
    public static partial void MessageParked(
        ILogger logger, string messageId, string queue, string reason, Exception? exception);
}
