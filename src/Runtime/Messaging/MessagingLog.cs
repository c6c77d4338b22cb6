using Microsoft.Extensions.Logging;

namespace Ccr.Messaging;

/// <summary>What the operator is told about the inbox and the outbox.</summary>
internal static partial class MessagingLog
{
    [LoggerMessage(1600, LogLevel.Warning, "The outbox's sender fails, and its messages wait. {Reason}.")]
    public static partial void SenderFailing(ILogger logger, string reason, Exception exception);

    [LoggerMessage(1601, LogLevel.Information, "The outbox's sender works again.")]
    public static partial void SenderWorks(ILogger logger);

    [LoggerMessage(1602, LogLevel.Warning, "The {Box} in the database {Database} does not work. {Reason}")]
    public static partial void TablesFailing(ILogger logger, string box, string database, string reason);

    [LoggerMessage(
        1603, LogLevel.Warning, "{Count} messages were rejected, and are retried. The first is {MessageId}: {Reason}")]
    public static partial void MessagesRejected(ILogger logger, int count, string messageId, string reason);

    [LoggerMessage(
        1604, LogLevel.Error,
        "{Count} messages have become dead letters. See 'ccrctl messages list'. The first is {MessageId}: {Reason}")]
    public static partial void DeadLetters(ILogger logger, int count, string messageId, string reason);

    [LoggerMessage(
        1605, LogLevel.Warning,
        "The database {Database} is a clone, a restore or a new server, and holds the messages that it was copied "
        + "with. See 'ccrctl messages list'.")]
    public static partial void MessagesHeld(ILogger logger, string database);

    [LoggerMessage(
        1606, LogLevel.Information,
        "The database {Database} has moved, and has this process's last heartbeat. Its pending messages are sent.")]
    public static partial void OutboxMoved(ILogger logger, string database);

    [LoggerMessage(1607, LogLevel.Warning, "The destination {Destination} fails, and its messages wait. {Reason}.")]
    public static partial void DestinationFailing(ILogger logger, string destination, string reason);
}
