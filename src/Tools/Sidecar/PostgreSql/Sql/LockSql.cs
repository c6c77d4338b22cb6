namespace Ccr.Sidecar;

/// <summary>The statements that keep a session's advisory locks until the real end of the transaction.</summary>
internal static class LockSql
{
    /// <summary>
    /// Takes each advisory lock that the session holds once more, for the transaction, and returns their number. Such a
    /// lock outlasts the program's unlock, PREPARE and a crash of the sidecar.
    /// </summary>
    public const string Keep = """
        SELECT pg_catalog.count(CASE
            WHEN objsubid = 1 AND shared THEN pg_catalog.pg_try_advisory_xact_lock_shared(key)
            WHEN objsubid = 1 THEN pg_catalog.pg_try_advisory_xact_lock(key)
            WHEN shared THEN pg_catalog.pg_try_advisory_xact_lock_shared(classid::int4, objid::int4)
            ELSE pg_catalog.pg_try_advisory_xact_lock(classid::int4, objid::int4) END)
        FROM pg_catalog.pg_locks, LATERAL (SELECT (classid::int8 << 32) | objid::int8, mode = 'ShareLock') AS
            parts (key, shared)
        WHERE locktype = 'advisory' AND pid = pg_catalog.pg_backend_pid()
        """;

    /// <summary>PREPARE rejects a lock that both the session and the transaction hold.</summary>
    public const string Release = "SELECT pg_catalog.pg_advisory_unlock_all()";
}
