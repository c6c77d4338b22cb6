using Microsoft.Extensions.Logging;

namespace Ccr.EntityFrameworkCore;

/// <summary>The events about a context. Each warning is logged once for a database.</summary>
internal static partial class ContextLog
{
    /// <summary>A <c>ConnectionCreated</c> interceptor needs the driver's class.</summary>
    /// <remarks>Use <c>DbConnection</c> there.</remarks>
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
