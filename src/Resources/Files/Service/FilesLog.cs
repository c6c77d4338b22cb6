using Microsoft.Extensions.Logging;

namespace Ccr.Resources.Files.Service;

/// <summary>The log events of the file Server, 1400 to 1499.</summary>
internal static partial class FilesLog
{
    [LoggerMessage(
        1400, LogLevel.Information,
        "The file Server {Name} (incarnation {Incarnation}) serves {Root} at {Addresses}.")]
    public static partial void FilesStarted(
        this ILogger logger, string? name, long incarnation, string? root, string? addresses);

    [LoggerMessage(
        1401, LogLevel.Critical,
        "The file Server stops, because the result of a write is unknown: {Reason}")]
    public static partial void FilesFailed(this ILogger logger, string? reason);

    [LoggerMessage(1402, LogLevel.Warning, "{Line}")]
    public static partial void FilesWarning(this ILogger logger, string? line);

    [LoggerMessage(1403, LogLevel.Error, "{Line}")]
    public static partial void FileRequestFailed(this ILogger logger, string? line);

    [LoggerMessage(1404, LogLevel.Warning, "{Line}")]
    public static partial void FilesListener(this ILogger logger, string? line);

    [LoggerMessage(1405, LogLevel.Information, "{Line}")]
    public static partial void FilesSession(this ILogger logger, string? line);

    [LoggerMessage(1406, LogLevel.Error, "A write failed, because the disk or the quota is full. {Reason}")]
    public static partial void WriteFailed(this ILogger logger, string reason);
}
