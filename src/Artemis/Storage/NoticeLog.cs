using Microsoft.Extensions.Logging;

namespace Ccr.Artemis.Storage;

/// <summary>Messages for the user who has started or restarted a program. They go to the terminal.</summary>
internal static partial class NoticeLog
{
    /// <summary>A start or a restart tells its user what it waits for, or what it does to a file.</summary>
    [LoggerMessage(110, LogLevel.Information, "{Message}", EventName = "StartNotice")]
    internal static partial void Tell(this ILogger logger, string message);
}
