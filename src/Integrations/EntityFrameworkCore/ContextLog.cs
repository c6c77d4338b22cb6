using Microsoft.Extensions.Logging;

namespace Ccr.EntityFrameworkCore;

/// <summary>Warnings about a context's choice of database. Each is logged once for a database.</summary>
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

    /// <summary><c>UseCcr</c> has replaced a connection string for another database.</summary>
    /// <remarks>Remove the provider's string. Do not assume that the provider's string applies.</remarks>
    [LoggerMessage(
        1031, LogLevel.Warning,
        "{Context} works in {Database}, because UseCcr comes last. The connection string that the provider was given "
        + "before names another server, database, user or search path. Remove it, or give it to Ccr.")]
    public static partial void ConnectionStringReplaced(ILogger logger, string context, string database);

    /// <summary>A context's later connection string has another user, which transactions do not use.</summary>
    /// <remarks>Remove that string. Do not rely on that user's rights in a transaction.</remarks>
    [LoggerMessage(
        1032, LogLevel.Warning,
        "{Context} has a connection string after UseCcr that names {Database} with another user. In a transaction it "
        + "works as Ccr's user, and outside as that one. Remove the string, for example from OnConfiguring. To work "
        + "in a tenant's role, use SET ROLE.")]
    public static partial void UserReplaced(ILogger logger, string context, string database);

    /// <summary>A <c>ConnectionCreated</c> interceptor needs the driver's class.</summary>
    /// <remarks>Use <c>DbConnection</c> there. Do not expect it to see transactions.</remarks>
    [LoggerMessage(
        1033, LogLevel.Warning,
        "A ConnectionCreated interceptor of {Context} casts the connection to the driver's class. It was given the "
        + "driver's connection, which the context uses only outside transactions. Use DbConnection, or the argument "
        + "'configure' of the database in AddCcr.")]
    public static partial void InterceptorCasts(ILogger logger, string context);
}
