using Ccr.Databases.Contracts;

namespace Ccr.Databases.Engines.PostgreSql;

/// <summary>The statements that keep a session's advisory locks until the real end of the transaction.</summary>
internal static class LockSql
{
    /// <summary>
    /// Takes each advisory lock that the session holds once more, for the transaction, and returns their number. Such a
    /// lock outlasts the program's unlock, PREPARE and a crash of the process.
    /// </summary>
    public static readonly string Keep = TakeAgain("xact_lock");

    /// <summary>PREPARE rejects a lock that both the session and the transaction hold.</summary>
    public const string Release = "SELECT pg_catalog.pg_advisory_unlock_all()";

    private const string OfSession = "locktype = 'advisory' AND pid = pg_catalog.pg_backend_pid()";

    /// <summary>The outbox's locks order its rows, so they need not outlast their own database's commit.</summary>
    private const string NotOfOutbox = " AND NOT (objsubid = 2 AND classid IN (1128486450, 1128486451))";

    public static AdvisoryLockSql All { get; } = new(Keep, TakeAgain("lock") + NotOfOutbox, Release, Find);

    private static string TakeAgain(string kind) => $"""
        SELECT pg_catalog.count(CASE
            WHEN objsubid = 1 AND shared THEN pg_catalog.pg_try_advisory_{kind}_shared(key)
            WHEN objsubid = 1 THEN pg_catalog.pg_try_advisory_{kind}(key)
            WHEN shared THEN pg_catalog.pg_try_advisory_{kind}_shared(classid::int4, objid::int4)
            ELSE pg_catalog.pg_try_advisory_{kind}(classid::int4, objid::int4) END)
        FROM pg_catalog.pg_locks, LATERAL (SELECT (classid::int8 << 32) | objid::int8, mode = 'ShareLock') AS
            parts (key, shared)
        WHERE {OfSession}
        """;

    /// <summary>A transaction with an ID counts as changed, so it is not committed at its vote.</summary>
    private static string Find(string? tag, bool changes) =>
        $"SELECT {(changes ? "pg_catalog.pg_current_xact_id()::text" : "1")} WHERE EXISTS ("
        + $"SELECT FROM pg_catalog.pg_locks WHERE {OfSession}{NotOfOutbox}"
        + (tag is null ? ")" : $" AND ((classid::int8 << 32) | objid::int8) <> x'{tag}'::bigint)");
}
