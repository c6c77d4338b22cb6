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

    /// <summary>The store has failed over, a slot was lost, a replica is frozen, or old sessions remain.</summary>
    /// <remarks>Run <c>ccrctl check --store</c>. Do not finish branches in SQL.</remarks>
    [LoggerMessage(53, LogLevel.Warning, "{Text}")]
    public static partial void StoreNotice(ILogger logger, string text);

    /// <summary>Recovery lacks a privilege, a setting or a decision.</summary>
    /// <remarks>Run <c>ccrctl orphans</c>. Do not finish branches in SQL.</remarks>
    [LoggerMessage(1100, LogLevel.Warning, "Database {Name}: {Sentence}", EventName = "DatabaseWarning")]
    public static partial void Failed(ILogger logger, string name, string sentence);

    /// <summary>A database answers again.</summary>
    [LoggerMessage(1101, LogLevel.Information, "Database {Name} answers again.", EventName = "DatabaseReachable")]
    public static partial void IsWell(ILogger logger, string name);

    /// <summary>The manager recovers this database.</summary>
    [LoggerMessage(1102, LogLevel.Information, "Database {Name} ({Kind}) is served.", EventName = "DatabaseServed")]
    public static partial void Served(ILogger logger, string name, string kind);

    /// <summary>A database was removed from the node.</summary>
    [LoggerMessage(1103, LogLevel.Information, "{Sentence}", EventName = "DatabaseRemoved")]
    public static partial void TakenOut(ILogger logger, string sentence);

    /// <summary>Recovery has lost its session with the manager, and reconnects.</summary>
    /// <remarks>Run <c>ccrctl check</c>.</remarks>
    [LoggerMessage(
        1104, LogLevel.Warning, "Database {Name}: no session with the manager: {Reason}",
        EventName = "DatabaseSessionLost")]
    public static partial void NoSession(ILogger logger, string name, string reason);

    /// <summary>Branches of another log stay prepared.</summary>
    /// <remarks>Run <c>ccrctl orphans</c>. Do not roll them back while that log exists.</remarks>
    [LoggerMessage(
        1105, LogLevel.Warning,
        "Database {Name}: {Count} branches of another log have been prepared for more than {Seconds} s and "
            + "hold their locks, for example {Branch}. Only the manager of that log ends them (SEM-3): start it. If "
            + "that log is lost, list them with 'ccrctl orphans'. The command resolve-orphan finishes one.",
        EventName = "OrphanedBranches")]
    public static partial void OldBranches(ILogger logger, string name, int count, int seconds, string branch);

    /// <summary>An operator has finished a branch.</summary>
    /// <remarks>Run <c>ccrctl orphans</c>. Do not decide its other branches differently.</remarks>
    [LoggerMessage(
        1106, LogLevel.Warning, "Database {Name}: {Operator} {Deed} the branch {Branch} manually.",
        EventName = "BranchResolvedManually")]
    public static partial void ByHand(ILogger logger, string name, string @operator, string deed, string branch);

    /// <summary>A database cannot be scanned.</summary>
    /// <remarks>Check the server and the login. Do not run <c>databases remove --gone</c>.</remarks>
    [LoggerMessage(1107, LogLevel.Warning, "Database {Name}: {Sentence}")]
    public static partial void DatabaseUnreachable(ILogger logger, string name, string sentence);

    /// <summary>Old decision rows are kept, usually because a database is down.</summary>
    /// <remarks>Run <c>ccrctl check</c>. Do not delete those rows.</remarks>
    [LoggerMessage(1108, LogLevel.Warning, "{Reason} Old decision rows are kept until that is over.")]
    public static partial void DecisionsNotDeleted(ILogger logger, string reason);

    /// <summary>Recovery has committed or rolled back prepared branches.</summary>
    [LoggerMessage(
        1109, LogLevel.Information, "Recovered {Node} in {Name}: {Committed} committed, {RolledBack} rolled back.")]
    public static partial void BranchesRecovered(
        ILogger logger, string node, string name, int committed, int rolledBack);

    /// <summary>Ccr cannot check this server's failovers.</summary>
    /// <remarks>Promote only synchronous standbys.</remarks>
    [LoggerMessage(
        1196, LogLevel.Warning,
        "Database {Name}: the server rejects PostgreSQL's WAL functions, as some hosted ones do. Transactions and "
            + "recovery work. But Ccr cannot prove that a failover has lost nothing, and may not notice one that has "
            + "lost writes. Fail over only to a synchronous standby (docs/reference/platforms.md).")]
    public static partial void WalFunctionsRejected(ILogger logger, string name);

    /// <summary><c>FailoversLoseNothingIn</c> names a database that the application does not have.</summary>
    /// <remarks>Correct the name. Until then, a failover can need a person.</remarks>
    [LoggerMessage(
        1197, LogLevel.Warning,
        "The setting Ccr:FailoversLoseNothingIn names {Name}, which is no database of this application. It has: "
            + "{Databases}.")]
    public static partial void DeclaredDatabaseUnknown(ILogger logger, string name, string databases);

    /// <summary>A database has failed over, and has lost no confirmed write.</summary>
    [LoggerMessage(1198, LogLevel.Information, "Database {Name} has failed over, and has lost nothing. {Proof}.")]
    public static partial void FailedOver(ILogger logger, string name, string proof);

    /// <summary>Commits wait for only some standbys, so a failover can need a person.</summary>
    /// <remarks>See <c>FailoversLoseNothingIn</c>. Do not set it if a lagging standby can be promoted.</remarks>
    [LoggerMessage(
        1199, LogLevel.Warning,
        "Database {Name}: commits are not known to wait for every standby, so a failover can leave rows locked or "
            + "report damage until a person acts. If only a synchronous standby is ever promoted, as by Patroni in "
            + "synchronous mode, add this database to the setting Ccr:FailoversLoseNothingIn "
            + "(docs/operations/database-setup.md).")]
    public static partial void FailoverUnproven(ILogger logger, string name);

    /// <summary>A branch from an outage of the log store was finished.</summary>
    [LoggerMessage(
        1500, LogLevel.Information, "Database {Name}: the standalone branch {Branch} is {Outcome}.",
        EventName = "StandaloneBranchRecovered")]
    public static partial void StandaloneRecovered(ILogger logger, string name, string branch, string outcome);

    /// <summary>A branch from an outage of the log store stays prepared.</summary>
    /// <remarks>Run <c>ccrctl orphans</c>. Do not roll it back without comparing the data.</remarks>
    [LoggerMessage(
        1501, LogLevel.Warning, "Database {Name}: the standalone branch {Branch} stays prepared. {Reason}",
        EventName = "StandaloneBranchWaits")]
    public static partial void StandaloneWaits(ILogger logger, string name, string branch, string reason);

    /// <summary>An unused tenant's database is no longer scanned.</summary>
    [LoggerMessage(1510, LogLevel.Information, "Database {Name} is forgotten, as it is unused and finished.")]
    public static partial void TenantForgotten(ILogger logger, string name);

    /// <summary>The callback for tenants has failed during recovery. It is called again.</summary>
    /// <remarks>Check what the callback reads.</remarks>
    [LoggerMessage(1511, LogLevel.Warning, "Recovery needs the database {Name}, and its callback failed. {Reason}")]
    public static partial void TenantNotFound(ILogger logger, string name, string reason);
}
