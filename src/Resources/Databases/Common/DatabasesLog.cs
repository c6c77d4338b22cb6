using Ccr.Client;
using Microsoft.Extensions.Logging;

namespace Ccr.Resources.Databases;

/// <summary>What a node's databases say to people.</summary>
internal static partial class DatabasesLog
{
    /// <summary>Logs each failure of a database once, by default with <see cref="Failed"/>.</summary>
    public static FailureLog FailuresOf(string name, ILogger logger, Action<ILogger, string, string>? write = null) =>
        new(failure => (write ?? Failed)(logger, name, failure), () => IsWell(logger, name));

    public static void SessionsNotEnded(ILogger logger, string why) => StoreNotice(
        logger, $"The sessions of a replica that was taken over cannot be ended, and may hold locks. {why}");

    [LoggerMessage(53, LogLevel.Warning, "{Text}")]
    public static partial void StoreNotice(ILogger logger, string text);

    [LoggerMessage(1100, LogLevel.Warning, "Database {Name}: {Sentence}", EventName = "DatabaseWarning")]
    public static partial void Failed(ILogger logger, string name, string sentence);

    [LoggerMessage(1101, LogLevel.Information, "Database {Name} answers again.", EventName = "DatabaseReachable")]
    public static partial void IsWell(ILogger logger, string name);

    [LoggerMessage(1102, LogLevel.Information, "Database {Name} ({Kind}) is served.", EventName = "DatabaseServed")]
    public static partial void Served(ILogger logger, string name, string kind);

    [LoggerMessage(1103, LogLevel.Information, "{Sentence}", EventName = "DatabaseRemoved")]
    public static partial void TakenOut(ILogger logger, string sentence);

    [LoggerMessage(
        1104, LogLevel.Warning, "Database {Name}: no session with the manager: {Reason}",
        EventName = "DatabaseSessionLost")]
    public static partial void NoSession(ILogger logger, string name, string reason);

    [LoggerMessage(
        1105, LogLevel.Warning,
        "Database {Name}: {Count} branches of another log have been prepared for more than {Seconds} s and "
            + "hold their locks, for example {Branch}. Only the manager of that log ends them (SEM-3): start it. If "
            + "that log is lost, see 'ccrctl orphans' and 'ccrctl resolve-orphan'.", EventName = "OrphanedBranches")]
    public static partial void OldBranches(ILogger logger, string name, int count, int seconds, string branch);

    [LoggerMessage(
        1106, LogLevel.Warning, "Database {Name}: {Operator} {Deed} the branch {Branch} manually.",
        EventName = "BranchResolvedManually")]
    public static partial void ByHand(ILogger logger, string name, string @operator, string deed, string branch);

    [LoggerMessage(1107, LogLevel.Warning, "Database {Name}: {Sentence}")]
    public static partial void DatabaseUnreachable(ILogger logger, string name, string sentence);

    [LoggerMessage(1108, LogLevel.Warning, "{Reason} Old decision rows are kept until that is over.")]
    public static partial void DecisionsNotDeleted(ILogger logger, string reason);

    [LoggerMessage(
        1109, LogLevel.Information, "Recovered {Node} in {Name}: {Committed} committed, {RolledBack} rolled back.")]
    public static partial void BranchesRecovered(
        ILogger logger, string node, string name, int committed, int rolledBack);

    [LoggerMessage(
        1500, LogLevel.Information, "Database {Name}: the standalone branch {Branch} is {Outcome}.",
        EventName = "StandaloneBranchRecovered")]
    public static partial void StandaloneRecovered(ILogger logger, string name, string branch, string outcome);

    [LoggerMessage(
        1501, LogLevel.Warning, "Database {Name}: the standalone branch {Branch} stays prepared. {Reason}",
        EventName = "StandaloneBranchWaits")]
    public static partial void StandaloneWaits(ILogger logger, string name, string branch, string reason);

    [LoggerMessage(1510, LogLevel.Information, "Database {Name} is forgotten, as it is unused and finished.")]
    public static partial void TenantForgotten(ILogger logger, string name);

    [LoggerMessage(1511, LogLevel.Warning, "Recovery needs the database {Name}, and its callback failed. {Reason}")]
    public static partial void TenantNotFound(ILogger logger, string name, string reason);
}
