using Microsoft.Extensions.Logging;

namespace Ccr.EntityFrameworkCore;

/// <summary>Warnings about a context's choice of database. Each is logged once for a database.</summary>
internal static partial class ContextLog
{
    [LoggerMessage(
        1030, LogLevel.Warning,
        "{Context} was pointed from {Database} to a connection that Ccr does not manage, and works in a "
        + "TransactionScope. Nothing recovers that scope after a crash, and it cannot use Ccr's connections too. Pass "
        + "that database to UseCcr.")]
    public static partial void ContextNotManaged(ILogger logger, string context, string database);

    [LoggerMessage(
        1031, LogLevel.Warning,
        "{Context} works in {Database}, because UseCcr comes last. The connection string that the provider was given "
        + "before names another server, database, user or search path. Remove it, or give it to Ccr.")]
    public static partial void ConnectionStringReplaced(ILogger logger, string context, string database);
}
