using Microsoft.Extensions.Logging;

namespace Ccr.Runtime.Messaging.Jobs;

/// <summary>The log events of local handlers.</summary>
internal static partial class JobLog
{
    /// <summary>A local handler has failed for the first time with a message, which is retried.</summary>
    /// <remarks>Correct what the exception names. Do not send the message again yourself.</remarks>
    [LoggerMessage(1640, LogLevel.Warning, "The handler of {Destination} has failed with {MessageId}, and is retried.")]
    public static partial void LocalHandlerFailed(
        ILogger logger, string destination, string messageId, Exception exception);

    /// <summary>A local handler waits for a database, a service or a provider.</summary>
    /// <remarks>Check what the reason names.</remarks>
    [LoggerMessage(1641, LogLevel.Warning, "The handler of {Destination} waits. {Reason}")]
    public static partial void LocalHandlerWaits(ILogger logger, string destination, string reason);

    /// <summary>A call's transaction has not committed it, so its compensation is delivered.</summary>
    [LoggerMessage(1642, LogLevel.Information, "The call {MessageId} is compensated by a message to {Destination}.")]
    public static partial void CallCompensated(ILogger logger, string messageId, string destination);
}
