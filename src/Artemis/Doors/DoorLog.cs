using Microsoft.Extensions.Logging;

namespace Ccr.Artemis;

/// <summary>The log events about doors, 200 to 299. An id never changes its meaning.</summary>
internal static partial class DoorLog
{
    internal const string ResetsClients = "Clients that wait for a response are reset";

    [LoggerMessage(
        200, LogLevel.Warning,
        "The group's door process has ended, and its connections were lost. Starting a new one.")]
    internal static partial void DoorLost(this ILogger logger);

    [LoggerMessage(201, LogLevel.Warning, "{Message}")]
    internal static partial void DoorFailure(this ILogger logger, string message);

    [LoggerMessage(202, LogLevel.Warning, "{Reason}")]
    internal static partial void DoorNotClosed(this ILogger logger, string reason);

    [LoggerMessage(203, LogLevel.Error, ResetsClients + ", because checkpoints have failed for {Seconds} s: {Reason}")]
    internal static partial void WaitingClientsReset(this ILogger logger, int seconds, string reason);
}
