using System.Globalization;
using Ccr.Os;
using Ccr.Protocol;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Logging.Console;

namespace Ccr.Services.Hosting;

/// <summary>
/// One line for each message, whatever stands in it: no name of others moves a terminal's cursor, or forges a line. For
/// journald the line begins with its priority (sd-daemon(3)), else with the time.
/// </summary>
internal sealed class LineFormatter(TimeProvider time, bool forJournal) : ConsoleFormatter(FormatterName)
{
    /// <summary>What the console's options call it.</summary>
    public const string FormatterName = "ccr";

    /// <summary>True when standard error leads to journald, not when the variable was only inherited.</summary>
    public static bool IsForJournal()
    {
        string? stream = Environment.GetEnvironmentVariable("JOURNAL_STREAM");
        if (string.IsNullOrEmpty(stream) || !Platform.IsLinux)
        {
            return false;
        }

        try
        {
            string inode = stream.Split(':')[^1];
            return File.ResolveLinkTarget("/proc/self/fd/2", returnFinalTarget: false)?.Name == $"socket:[{inode}]";
        }
        catch (IOException)
        {
            return false; // no /proc
        }
    }

    /// <inheritdoc/>
    public override void Write<TState>(
        in LogEntry<TState> logEntry, IExternalScopeProvider? scopeProvider, TextWriter textWriter)
    {
        string message = logEntry.Formatter(logEntry.State, logEntry.Exception);
        string trace = logEntry.Exception is { } exception ? $" {exception}" : "";
        (int priority, string level) = LevelOf(logEntry.LogLevel);
        textWriter.Write(forJournal
            ? $"<{priority}>"
            : $"{time.GetLocalNow().ToString("HH:mm:ss.fff", CultureInfo.InvariantCulture)} {level}: ");
        textWriter.Write($"{logEntry.Category}[{logEntry.EventId.Id}] ");
        textWriter.Write(Printable.Of($"{message}{trace}".ReplaceLineEndings(" ")));
        textWriter.Write('\n');
    }

    private static (int Priority, string Name) LevelOf(LogLevel level) => level switch
    {
        LogLevel.Trace => (7, "trce"),
        LogLevel.Debug => (7, "dbug"),
        LogLevel.Warning => (4, "warn"),
        LogLevel.Error => (3, "fail"),
        LogLevel.Critical => (2, "crit"),
        _ => (6, "info"),
    };
}
