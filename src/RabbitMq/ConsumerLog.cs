using Microsoft.Extensions.Logging;

namespace Ccr.Messaging;

/// <summary>What the operator is told about a consumer.</summary>
internal static partial class ConsumerLog
{
    [LoggerMessage(1610, LogLevel.Warning, "The consumer of {Queue} waits, and its messages stay there. {Reason}")]
    public static partial void ConsumerWaits(ILogger logger, string queue, string reason, Exception? exception);

    [LoggerMessage(1611, LogLevel.Information, "The consumer of {Queue} works again.")]
    public static partial void ConsumerWorks(ILogger logger, string queue);

    [LoggerMessage(1612, LogLevel.Warning, "The handler of {Queue} has failed for {MessageId}, and is tried again.")]
    public static partial void HandlerFailed(ILogger logger, string queue, string messageId, Exception exception);

    [LoggerMessage(1613, LogLevel.Error, "The message {MessageId} was moved to the queue {Queue}. {Reason}")]
    public static partial void MessageParked(
        ILogger logger, string messageId, string queue, string reason, Exception? exception);
}
