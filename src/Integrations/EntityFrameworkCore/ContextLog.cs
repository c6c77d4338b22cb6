using Microsoft.Extensions.Logging;

namespace Ccr.EntityFrameworkCore;

/// <summary>The events about a context. Each warning is logged once for a database.</summary>
internal static partial class ContextLog
{
    /// <summary>A context was pointed at a database that is not Ccr's, and works in a scope.</summary>
    /// <remarks>Pass that database to <c>UseCcr</c>. Do not expect recovery of that scope.</remarks>
    [LoggerMessage(
        1030, LogLevel.Warning,
        "{Context} was pointed from {Database} to a connection that Ccr does not manage, and works in a "
        + "TransactionScope. Nothing recovers that scope after a crash, and it cannot use Ccr's connections too. Pass "
        + "that database to UseCcr.")]
    public static partial void ContextNotManaged(
        ILogger logger, string context, string database, string OutsideTransaction);

    /// <summary>A <c>ConnectionCreated</c> interceptor needs the driver's class.</summary>
    /// <remarks>Use <c>DbConnection</c> there. Do not expect it to see transactions.</remarks>
    [LoggerMessage(
        1033, LogLevel.Warning,
        "A ConnectionCreated interceptor of {Context} casts the connection to the driver's class. It was given the "
        + "driver's connection, which the context uses only outside transactions. Use DbConnection, or the argument "
        + "'configure' of the database in AddCcr.")]
    public static partial void InterceptorCasts(ILogger logger, string context);

    /// <summary>A transaction interceptor has thrown after the end of <c>RunAsync</c>.</summary>
    /// <remarks>Read its exception. Do not repeat the transaction: its outcome has not changed.</remarks>
    [LoggerMessage(1632, LogLevel.Error, "An interceptor of {Context} has failed after the end of its transaction.")]
    public static partial void InterceptorFailed(ILogger logger, Exception error, string context);
}
