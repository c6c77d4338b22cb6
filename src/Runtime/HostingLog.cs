using Microsoft.Extensions.Logging;

namespace Ccr;

/// <summary>What the operator is told.</summary>
internal static partial class HostingLog
{
    [LoggerMessage(
        1201, LogLevel.Warning, "Recovery is not finished, and continues while the program runs. {Left}",
        EventName = "RecoveryContinues")]
    public static partial void NotRecovered(ILogger logger, string left);

    [LoggerMessage(
        1202, LogLevel.Warning, "Rows may stay locked until the program runs again. {Left}",
        EventName = "StoppedBeforeRecovery")]
    public static partial void LeftBehind(ILogger logger, string left);

    [LoggerMessage(
        1203, LogLevel.Warning,
        "{Root} holds logs of {Others}, which {Application} does not recover. If the application was renamed, run it "
        + "once more with its old name (UseName).")]
    public static partial void OtherLogs(ILogger logger, string root, string others, string application);

    [LoggerMessage(1204, LogLevel.Error, "{Reason}")]
    public static partial void RecoveryCannotConnect(ILogger logger, string reason);

    [LoggerMessage(
        1210, LogLevel.Information, "The log of {Application} is kept in {Store}, because {Reason}.",
        EventName = "LogPlaceChosen")]
    public static partial void Store(ILogger logger, string application, string store, string reason);

    [LoggerMessage(
        EventId = 1212, Message = "The place for the log of {Application} is chosen later, because {Reason}.")]
    public static partial void NoStoreYet(ILogger logger, LogLevel level, string application, string reason);

    [LoggerMessage(1211, LogLevel.Warning, "This process has no slot in the log store, and is retrying. {Why}")]
    public static partial void NoSlot(ILogger logger, string why);

    [LoggerMessage(
        1213, LogLevel.Warning,
        "A database has log tables that this program may not read. If they hold slots of {Application}, nobody "
        + "recovers those. {Why}")]
    public static partial void UnreadableStore(ILogger logger, string application, string why);

    [LoggerMessage(1214, LogLevel.Warning, "This replica gets no transactions, because others cannot reach it. {Why}")]
    public static partial void ReplicaUnreachable(ILogger logger, string why);

    [LoggerMessage(1215, LogLevel.Warning, "{Text}")]
    public static partial void LogFellBack(ILogger logger, string text);

    [LoggerMessage(1471, LogLevel.Warning, "Transactions are failing. {Cause}")]
    public static partial void TransactionsFailing(ILogger logger, string cause);

    [LoggerMessage(1472, LogLevel.Information, "Transactions are no longer failing.")]
    public static partial void TransactionsNoLongerFailing(ILogger logger);
}
