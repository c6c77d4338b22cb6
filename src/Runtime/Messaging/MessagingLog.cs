using Microsoft.Extensions.Logging;

namespace Ccr.Messaging;

/// <summary>The log events of the inbox and the outbox.</summary>
internal static partial class MessagingLog
{
    /// <summary>The outbox's sender throws, and messages wait.</summary>
    /// <remarks>Check the broker. Do not delete rows of the outbox.</remarks>
    [LoggerMessage(1600, LogLevel.Warning, "The outbox's sender fails, and its messages wait. {Reason}.")]
    public static partial void SenderFailing(ILogger logger, string reason, Exception exception);

    /// <summary>The outbox sends again.</summary>
    [LoggerMessage(1601, LogLevel.Information, "The outbox's sender works again.")]
    public static partial void SenderWorks(ILogger logger);

    /// <summary>The message tables do not answer, or may not be used.</summary>
    /// <remarks>Check the database and the grants.</remarks>
    [LoggerMessage(1602, LogLevel.Warning, "The {Box} in the database {Database} does not work. {Reason}")]
    public static partial void TablesFailing(ILogger logger, string box, string database, string reason);

    /// <summary>Messages have failed for the first time.</summary>
    /// <remarks>Correct what the reason names. Do not send them again yourself.</remarks>
    [LoggerMessage(
        1603, LogLevel.Warning, "{Count} messages were rejected, and are retried. The first is {MessageId}: {Reason}")]
    public static partial void MessagesRejected(ILogger logger, int count, string messageId, string reason);

    /// <summary>Messages have become dead letters.</summary>
    /// <remarks>Run <c>ccrctl messages list</c>. Do not discard them unread.</remarks>
    [LoggerMessage(
        1604, LogLevel.Error,
        "{Count} messages have become dead letters. See 'ccrctl messages list --store env:CCR_STORE'. The first "
        + "is {MessageId}: {Reason}")]
    public static partial void DeadLetters(ILogger logger, int count, string messageId, string reason);

    /// <summary>This copy of the database holds messages.</summary>
    /// <remarks>Run <c>ccrctl messages list</c>. Do not resend them from a clone.</remarks>
    [LoggerMessage(
        1605, LogLevel.Warning,
        "The database {Database} is a clone, a restore or a new server, and holds the messages that it was copied "
        + "with. See 'ccrctl messages list --store env:CCR_STORE'.")]
    public static partial void MessagesHeld(ILogger logger, string database);

    /// <summary>A new server has continued the old one, and sends its messages.</summary>
    [LoggerMessage(
        1606, LogLevel.Information,
        "The database {Database} has moved, and has this process's last heartbeat. Its pending messages are sent.")]
    public static partial void OutboxMoved(ILogger logger, string database);

    /// <summary>One destination fails while others work. Its messages wait.</summary>
    /// <remarks>Check that destination.</remarks>
    [LoggerMessage(1607, LogLevel.Warning, "The destination {Destination} fails, and its messages wait. {Reason}.")]
    public static partial void DestinationFailing(ILogger logger, string destination, string reason);

    /// <summary>A consumer cannot count crashes.</summary>
    /// <remarks>Check the inbox's grants.</remarks>
    [LoggerMessage(
        1608, LogLevel.Warning,
        "The consumer {Consumer} cannot keep its notes in the inbox, so it parks no message that ends the process. It "
        + "needs SELECT, INSERT and DELETE there. {Reason}")]
    public static partial void NotesFailing(ILogger logger, string consumer, string reason);
}
