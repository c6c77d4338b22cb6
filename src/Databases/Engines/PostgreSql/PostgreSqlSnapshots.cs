using System.Data.Common;
using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases;

/// <summary>All locks and settings belong to one transaction, so the statements work behind PgBouncer.</summary>
internal sealed class PostgreSqlSnapshots : SnapshotSql
{
    private const int HasTransactionTimeout = 17;

    private const string Tables = """
        SELECT 'ccr.' || relname FROM pg_catalog.pg_class
        WHERE relnamespace = (SELECT oid FROM pg_catalog.pg_namespace WHERE nspname = 'ccr') AND relkind IN ('r', 'p')
        """;

    public override string Decisions => "ccr.decisions";

    public override string User => "SELECT pg_catalog.quote_ident(current_user)";

    public override bool GainsFromPreparing => true;

    /// <summary>The rollback to the savepoint also restores the timeouts, and works after a failed LOCK.</summary>
    public override string Unlock => "ROLLBACK TO SAVEPOINT unlocked";

    public override string LeaveQueue => "ROLLBACK";

    public override string Export => "SELECT pg_catalog.pg_export_snapshot()";

    /// <summary>
    /// A transaction caches its first reading of the sessions, so the query clears that cache. The function takes less
    /// time to plan than its view.
    /// </summary>
    public override string NamedSessions => """
        SELECT pg_catalog.pg_stat_clear_snapshot()::text;
        SELECT 'session', application_name, state, concat(pid, ' ', state_change)
        FROM pg_catalog.pg_stat_get_activity(NULL) WHERE application_name LIKE 'ccr%'
            AND datid = (SELECT oid FROM pg_catalog.pg_database WHERE datname = current_database())
        """;

    public override async Task<bool> MayReadDecisionsAsync(DbConnection connection) =>
        await Sql.ScalarAsync(connection, FormerIdentities.MayRead, default).ConfigureAwait(false) is true;

    public override CommitWatch NewWatch() => new PostgreSqlCommitWatch();

    /// <summary>The timer of transaction_timeout is already running, and only the value 0 stops it.</summary>
    public override string TakeSnapshot(DbConnection connection, string? exported, int idleSeconds) =>
        $"ROLLBACK AND CHAIN; SET TRANSACTION SNAPSHOT '{exported}'; {Idle(idleSeconds)}; "
        + (VersionOf(connection) >= HasTransactionTimeout ? "SET LOCAL transaction_timeout = 0; " : "")
        + $"{RewrittenTables.ReadBefore}; {Savepoint}";

    public override Task<string?> CheckSnapshotAsync(DbConnection connection, string taken, CancellationToken cancel) =>
        RewrittenTables.FirstReadAsync(connection, $"RELEASE {Savepoint}", taken, cancel);

    /// <summary>A prepared transaction has no session, so the query finds its name through its other locks.</summary>
    public override string Blocker(string[] tables, bool isQueue) => $"""
        SELECT pg_catalog.pg_stat_clear_snapshot()::text;
        SELECT coalesce('the prepared branch ' || p.gid,
            format('the session %s (%s)', l.pid, concat_ws(', ', a.usename, nullif(a.application_name, '')))),
            (SELECT 'ccr.' || relname FROM pg_catalog.pg_class WHERE oid = l.relation)
        FROM pg_catalog.pg_locks l LEFT JOIN pg_catalog.pg_stat_activity a ON a.pid = l.pid
            LEFT JOIN pg_catalog.pg_locks x ON l.pid IS NULL AND x.virtualtransaction = l.virtualtransaction
            LEFT JOIN pg_catalog.pg_prepared_xacts p ON p.transaction = x.transactionid
        WHERE l.granted AND l.relation IN ('{string.Join("'::regclass, '", tables)}'::regclass)
            AND l.database = (SELECT oid FROM pg_catalog.pg_database WHERE datname = current_database())
            AND l.mode NOT IN ('AccessShareLock', 'RowShareLock', '{(isQueue ? "Row" : "ShareUpdate")}ExclusiveLock')
            AND (l.pid IS NOT NULL OR p.gid IS NOT NULL)
        ORDER BY a.xact_start NULLS FIRST LIMIT 1
        """;

    public override Task<bool> IsDirectAsync(DbConnection connection, CancellationToken cancel) =>
        PostgreSqlDialect.Instance.KeepsStatementsAsync(connection, cancel).AsTask();

    public override Task<string[]> ExistingAsync(DbConnection connection, string[] tables, bool prepares = false) =>
        AmongAsync(connection, Tables, tables, prepares);

    public override Task<string[]> BeginQueriesAsync(DbConnection connection, string[] tables, bool prepares) =>
        AmongAsync(
            connection, $"BEGIN ISOLATION LEVEL READ COMMITTED READ ONLY; {Idle(IdleSeconds)}; {Tables}", tables,
            prepares);

    /// <summary>This lock mode conflicts with itself and with vacuum, but not with writes.</summary>
    public override Task EnterQueueAsync(DbConnection connection, string[] tables) => Sql.ExecuteAsync(
        connection,
        $"BEGIN ISOLATION LEVEL READ COMMITTED READ WRITE; {Idle(IdleSeconds)}; SET LOCAL lock_timeout = 0; "
        + $"SET LOCAL statement_timeout = '{QueueSeconds}s'; "
        + $"LOCK TABLE {string.Join(", ", tables)} IN SHARE UPDATE EXCLUSIVE MODE; SAVEPOINT unlocked",
        default);

    public override string Lock(string[] tables) =>
        $"{Idle(PausedIdleSeconds)}; SET LOCAL statement_timeout = '500ms'; "
        + $"LOCK TABLE {string.Join(", ", tables)} IN SHARE MODE";

    public override string? GrantFor(DbException error, string database, string user, string[] tables) =>
        error.SqlState == "42501"
            ? $"GRANT USAGE ON SCHEMA ccr TO {user}; GRANT SELECT, DELETE ON {string.Join(", ", tables)} TO {user};"
            : null;

    /// <summary>The server's major version, or 0.</summary>
    public static int VersionOf(DbConnection connection) =>
        int.TryParse(string.Concat(connection.ServerVersion.TakeWhile(char.IsAsciiDigit)), out int major) ? major : 0;

    protected override string IsYoungerThan(int seconds) => $"at > clock_timestamp() - interval '{seconds} s'";

    private static async Task<string[]> AmongAsync(
        DbConnection connection, string query, string[] tables, bool prepares) =>
    [
        .. tables.Intersect(
            await Sql.RowsAsync(connection, query, prepares, row => row.Text(0), default).ConfigureAwait(false)),
    ];

    private static string Idle(int seconds) => $"SET LOCAL idle_in_transaction_session_timeout = '{seconds}s'";
}
