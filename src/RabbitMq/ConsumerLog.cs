using Microsoft.Extensions.Logging;

namespace Ccr.Messaging;

/// <summary>What the operator is told about a consumer.</summary>
internal static partial class ConsumerLog
{
    [LoggerMessage(1610, LogLevel.Warning, "The consumer of the queue {Queue} waits. No message is lost. {Reason}")]
    public static partial void ConsumerWaits(ILogger logger, string queue, string reason, Exception? exception);

    [LoggerMessage(1611, LogLevel.Information, "The consumer of the queue {Queue} works again.")]
    public static partial void ConsumerWorks(ILogger logger, string queue);

    [LoggerMessage(
        1612, LogLevel.Warning, "The message {MessageId} of the queue {Queue} has failed once, and is tried again.")]
    public static partial void HandlerFailed(ILogger logger, string messageId, string queue, Exception exception);

    [LoggerMessage(1613, LogLevel.Error, "The message {MessageId} was moved to the queue {Queue}. {Reason}")]
    public static partial void MessageParked(
        ILogger logger, string messageId, string queue, string reason, Exception? exception);
}
