using Microsoft.Extensions.Logging;

namespace Ccr;

/// <summary>What the operator is told.</summary>
internal static partial class HostingLog
{
    /// <summary>The application has started before recovery finished.</summary>
    /// <remarks>Run <c>ccrctl check</c>.</remarks>
    [LoggerMessage(
        1201, LogLevel.Warning, "Recovery is not finished, and continues while the program runs. {Left}",
        EventName = "RecoveryContinues")]
    public static partial void NotRecovered(ILogger logger, string left);

    /// <summary>The application has stopped, and may have left prepared branches.</summary>
    /// <remarks>Start it again. Do not delete the log.</remarks>
    [LoggerMessage(
        1202, LogLevel.Warning, "Rows may stay locked until the program runs again. {Left}",
        EventName = "StoppedBeforeRecovery")]
    public static partial void LeftBehind(ILogger logger, string left);

    /// <summary>The directory has logs under another application name.</summary>
    /// <remarks>Run once with the old name. Do not delete them first.</remarks>
    [LoggerMessage(
        1203, LogLevel.Warning,
        "{Root} holds logs of {Others}, which {Application} does not recover. If the application was renamed, run it "
        + "once more with its old name (UseName).")]
    public static partial void OtherLogs(ILogger logger, string root, string others, string application);

    /// <summary>The application reaches a database, but recovery does not.</summary>
    /// <remarks>Check the login and the connection limit. Do not go live: a crash would leave rows locked.</remarks>
    [LoggerMessage(1204, LogLevel.Error, "{Reason}")]
    public static partial void RecoveryCannotConnect(ILogger logger, string reason);

    /// <summary>The application reports where its log is.</summary>
    [LoggerMessage(
        1210, LogLevel.Information, "The log of {Application} is kept in {Store}, because {Reason}.",
        EventName = "LogPlaceChosen")]
    public static partial void Store(ILogger logger, string application, string store, string reason);

    /// <summary>The log's database cannot be chosen yet.</summary>
    /// <remarks>Check the databases that it names. Do not switch to an empty store.</remarks>
    [LoggerMessage(
        EventId = 1212, Message = "The place for the log of {Application} is chosen later, because {Reason}.")]
    public static partial void NoStoreYet(ILogger logger, LogLevel level, string application, string reason);

    /// <summary>The process has no slot in the store, and retries.</summary>
    /// <remarks>Run <c>ccrctl check --store</c>. Do not delete slots.</remarks>
    [LoggerMessage(1211, LogLevel.Warning, "This process has no slot in the log store, and is retrying. {Why}")]
    public static partial void NoSlot(ILogger logger, string why);

    /// <summary>A database has log tables that this role may not read.</summary>
    /// <remarks>Grant access if they are this application's. Do not drop them.</remarks>
    [LoggerMessage(
        1213, LogLevel.Warning,
        "A database has log tables that this program may not read. If they hold slots of {Application}, nobody "
        + "recovers those. {Why}")]
    public static partial void UnreadableStore(ILogger logger, string application, string why);

    /// <summary>A replica does not listen at the address that it announces, and takes no transactions.</summary>
    /// <remarks>Check <c>Ccr:Listen</c> and <c>Ccr:Host</c>.</remarks>
    [LoggerMessage(1214, LogLevel.Warning, "This replica gets no transactions, because others cannot reach it. {Why}")]
    public static partial void ReplicaUnreachable(ILogger logger, string why);

    /// <summary>No database can hold the log, so it is in a directory.</summary>
    /// <remarks>Create the tables, or call <c>UseLog</c>. Do not delete that directory.</remarks>
    [LoggerMessage(1215, LogLevel.Warning, "{Text}")]
    public static partial void LogFellBack(ILogger logger, string text);

    /// <summary>This process's transactions fail. It names the most frequent reason.</summary>
    /// <remarks>Correct what the reason names.</remarks>
    [LoggerMessage(1471, LogLevel.Warning, "Transactions are failing. {Cause}")]
    public static partial void TransactionsFailing(ILogger logger, string cause);

    /// <summary>This process's transactions no longer fail.</summary>
    [LoggerMessage(1472, LogLevel.Information, "Transactions are no longer failing.")]
    public static partial void TransactionsNoLongerFailing(ILogger logger);
}
