using Microsoft.Extensions.Logging;

namespace Ccr.Resources.Files.Service;

/// <summary>The log events of the file Server, 1400 to 1499.</summary>
internal static partial class FilesLog
{
    /// <summary>The file Server is running.</summary>
    [LoggerMessage(
        1400, LogLevel.Information,
        "The file Server {Name} (incarnation {Incarnation}) serves {Root} at {Addresses}.")]
    public static partial void FilesStarted(
        this ILogger logger, string? name, long incarnation, string? root, string? addresses);

    /// <summary>The file Server stops, because the result of a write is unknown.</summary>
    /// <remarks>Run <c>df -h</c> and <c>dmesg</c>, then start it. Do not change its files meanwhile.</remarks>
    [LoggerMessage(
        1401, LogLevel.Critical,
        "The file Server stops, because the result of a write is unknown: {Reason}")]
    public static partial void FilesFailed(this ILogger logger, string? reason);

    /// <summary>Recovery or cleanup has trouble with a file.</summary>
    /// <remarks>Check the file that it names. Do not delete anything in <c>files-state</c>.</remarks>
    [LoggerMessage(1402, LogLevel.Warning, "{Line}")]
    public static partial void FilesWarning(this ILogger logger, string? line);

    /// <summary>A request has caused an internal error.</summary>
    /// <remarks>Report the bug.</remarks>
    [LoggerMessage(1403, LogLevel.Error, "{Line}")]
    public static partial void FileRequestFailed(this ILogger logger, string? line);

    /// <summary>A connection failed or was rejected, or a certificate expires soon.</summary>
    /// <remarks>Run <c>ccrctl check</c>.</remarks>
    [LoggerMessage(1404, LogLevel.Warning, "{Line}")]
    public static partial void FilesListener(this ILogger logger, string? line);

    /// <summary>The file Server reports on its session with the manager.</summary>
    [LoggerMessage(1405, LogLevel.Information, "{Line}")]
    public static partial void FilesSession(this ILogger logger, string? line);

    /// <summary>A write failed for lack of space.</summary>
    /// <remarks>Run <c>df -h</c> and <c>df -i</c>. Do not delete anything in <c>files-state</c>.</remarks>
    [LoggerMessage(1406, LogLevel.Error, "A write failed, because the disk or the quota is full. {Reason}")]
    public static partial void WriteFailed(this ILogger logger, string reason);
}
