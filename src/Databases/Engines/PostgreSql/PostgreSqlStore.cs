using System.Data.Common;
using Ccr.Protocol;
using Ccr.Protocol.Names;
using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases;

/// <summary>
/// The store in PostgreSQL. Each change is one statement that leaves nothing in its session, so it works behind
/// PgBouncer, and a process that is paused cannot hold a lock on a slot. Only direct sessions prepare a statement.
/// </summary>
internal sealed class PostgreSqlStore : StoreSql
{
    public const string Tables = """
        CREATE TABLE IF NOT EXISTS ccr.slots (
            node text PRIMARY KEY, application text NOT NULL, format int NOT NULL, log_id text NOT NULL,
            epoch bigint NOT NULL, mark bigint NOT NULL, position bigint NOT NULL, first_position bigint NOT NULL,
            beat bigint NOT NULL, status text NOT NULL, origin text NOT NULL, owner text NOT NULL, direct int NOT NULL,
            resources text NOT NULL, takeovers text NOT NULL, state text NOT NULL) WITH (fillfactor = 50);
        CREATE TABLE IF NOT EXISTS ccr.log (
            node text, position bigint, batch bytea NOT NULL, PRIMARY KEY (node, position))
        """;

    // The catalog is asked first, so that the server's log shows no denied statement.
    private const string CatalogQuery = """
        SELECT current_user::text, n.oid IS NOT NULL, count(c.oid) = 2,
            coalesce(has_schema_privilege(n.oid, 'CREATE') AND has_schema_privilege(n.oid, 'USAGE'),
                has_database_privilege(current_database(), 'CREATE')),
            coalesce(has_schema_privilege(n.oid, 'USAGE') AND bool_and(has_table_privilege(c.oid, 'SELECT')
                AND has_table_privilege(c.oid, 'INSERT') AND has_table_privilege(c.oid, 'UPDATE')
                AND has_table_privilege(c.oid, 'DELETE')), false),
            current_setting('transaction_isolation') = 'read committed'
                AND current_setting('transaction_read_only') = 'off',
            coalesce(bool_and(EXISTS (SELECT FROM pg_index WHERE indrelid = c.oid AND indisunique)), false)
        FROM (SELECT) one LEFT JOIN pg_namespace n ON n.nspname = 'ccr'
            LEFT JOIN pg_class c ON c.relnamespace = n.oid AND c.relname IN ('slots', 'log')
        GROUP BY n.oid
        """;

    /// <summary>Tests whether the database has no tables, as EF Core's EnsureCreated does.</summary>
    public const string IsEmpty = """
        NOT EXISTS (SELECT FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
            WHERE c.relkind IN ('r', 'v', 'm', 'f', 'p') AND n.nspname NOT IN ('pg_catalog', 'information_schema')
            AND NOT EXISTS (SELECT FROM pg_depend WHERE classid = c.tableoid AND objid = c.oid AND deptype = 'e'))
        """;

    private const string Surroundings = $"""
        SELECT {IsEmpty},
            current_setting('transaction_read_only') = 'on', EXISTS (SELECT FROM pg_publication WHERE puballtables),
            to_regclass('pg_catalog.pg_publication_namespace') IS NOT NULL
        """;

    private const string NoKeys =
        "The table ccr.slots or ccr.log has no primary key. A restore adds the keys at its end. If none is running, "
        + "delete any duplicate rows, and add the missing key: (node) for ccr.slots, (node, position) for ccr.log.";

    private const string PublishesSchema =
        "SELECT EXISTS (SELECT FROM pg_publication_namespace WHERE pnnspid = 'ccr'::regnamespace)";

    // This condition makes the commit durable, and sets a lock timeout before the row is locked. The timeout keeps
    // retries from piling up behind a commit that waits for a synchronous standby.
    private const string Durable =
        $"(SELECT {PostgreSqlStandbys.Forced} || pg_catalog.set_config('lock_timeout', '2s', true)) IS NOT NULL";

    private const string Timeline = "left(pg_walfile_name(pg_current_wal_insert_lsn()), 8)";
    private const string Begin = "BEGIN ISOLATION LEVEL READ COMMITTED READ WRITE; ", Commit = "; COMMIT";

    public override string Slots => "ccr.slots";

    public override string Log => "ccr.log";

    /// <summary>This clause fails while a restore has not added the primary key yet.</summary>
    public override string UnlessPresent => "ON CONFLICT (node) DO NOTHING";

    public override string ShortLockWaits => "SET lock_timeout = '2s'";

    public override string BeginSnapshot => "BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY";

    public override string HasSession =>
        $"('ccr-manager {SessionName} ' || owner IN (SELECT {PostgreSqlDialect.SessionName} "
        + "FROM pg_catalog.pg_stat_activity WHERE application_name IS NOT NULL))::int";

    public override FactsQuery Facts => PostgreSqlFacts.Query;

    // Listing the locks stops all sessions for a moment. So this query lists them only while a session of another
    // database may drop, rename or copy this one. The functions take less time to plan than their views.
    public override string ServerState => $"""
        (SELECT concat_ws('/', extract(epoch FROM pg_catalog.pg_postmaster_start_time()),
            {PostgreSqlStandbys.AreAllSynchronous},
            CASE WHEN EXISTS (SELECT FROM pg_catalog.pg_stat_get_activity(NULL) a WHERE a.datid <> d.oid
                    AND (a.state IS NULL OR a.state = 'active' AND a.query ILIKE '%database%'))
                THEN EXISTS (SELECT FROM pg_catalog.pg_lock_status() WHERE classid = d.tableoid AND objid = d.oid
                    AND locktype = 'object' AND mode IN ('ShareLock', 'AccessExclusiveLock'))
                ELSE false END,
            EXISTS (SELECT FROM pg_catalog.pg_stat_get_wal_senders()), {PostgreSqlStandbys.Connected})
        FROM pg_catalog.pg_database d WHERE datname = current_database())
        """;

    /// <summary>
    /// Finds the oldest snapshot, which may be a standby's. The query's own snapshot covers open and prepared
    /// transactions.
    /// </summary>
    public override string OldestSnapshot => """
        SELECT x::text FROM (
            SELECT backend_xmin FROM pg_catalog.pg_stat_activity WHERE coalesce(datname = current_database(), true)
            UNION ALL SELECT xmin FROM pg_catalog.pg_replication_slots) held (x)
        WHERE x IS NOT NULL ORDER BY pg_catalog.age(x) DESC LIMIT 1
        """;

    public override long TimelineOf(Func<string, string> ask) => PostgreSqlSwitchover.TimelineOf(ask);

    public override bool FollowsShutdown(long timeline, Func<string, string> ask) =>
        PostgreSqlSwitchover.FollowsShutdown(timeline, ask);

    public override bool IsMissing(Exception error) => error is DbException { SqlState: "3D000" };

    public override async Task<StoreFacts> LookAsync(
        DbConnection connection, string application, CancellationToken cancel)
    {
        Catalog catalog = await CatalogAsync(connection, cancel).ConfigureAwait(false);
        if (catalog.HasTables)
        {
            return new StoreFacts(
                true, false, await SlotsOfAsync(connection, application, cancel).ConfigureAwait(false), null);
        }

        (bool isEmpty, bool isReadOnly, bool isPublished, bool hasSchemaPublications) = (await Sql.RowsAsync(
            connection, Surroundings, r => (r.GetBoolean(0), r.GetBoolean(1), r.GetBoolean(2), r.GetBoolean(3)), cancel)
            .ConfigureAwait(false))[0];
        isPublished |= catalog.HasSchema && hasSchemaPublications
            && await Sql.ScalarAsync(connection, PublishesSchema, cancel).ConfigureAwait(false) is true;
        return new StoreFacts(false, isEmpty, SlotUse.None, isReadOnly ? new(StoreObjectionKind.ReadOnly)
            : isPublished ? new(StoreObjectionKind.Published)
            : null);
    }

    public override async Task CreateAsync(DbConnection connection, CancellationToken cancel) =>
        await CreateAsync(connection, await CatalogAsync(connection, cancel).ConfigureAwait(false), cancel)
            .ConfigureAwait(false);

    public override async Task<StoreSession> OpenAsync(
        DbConnection connection, string tag, bool isHeartbeat, CancellationToken cancel)
    {
        Catalog catalog = await CatalogAsync(connection, cancel).ConfigureAwait(false);
        await CreateAsync(connection, catalog, cancel).ConfigureAwait(false);
        return new StoreSession(
            await PostgreSqlDialect.Instance.KeepsStatementsAsync(connection, cancel).ConfigureAwait(false),
            await OriginQueryAsync(connection, Slots, Log, cancel).ConfigureAwait(false),
            catalog.IsPlain ? "" : Begin, catalog.IsPlain ? "" : Commit);
    }

    /// <summary>
    /// Builds the query for the store's origin. A restored dump has new table numbers. A promoted standby or a backup
    /// has a new timeline.
    /// </summary>
    public override async Task<string> OriginQueryAsync(
        DbConnection connection, string first, string second, CancellationToken cancel)
    {
        string timeline = await HasTimelineAsync(connection, cancel).ConfigureAwait(false) ? Timeline : "''";
        return Facts.With($"concat_ws('/', '{first}'::regclass::oid, '{second}'::regclass::oid, {timeline})");
    }

    public override string Update(string set, string where) =>
        $"WITH changed AS (UPDATE ccr.slots SET {set} WHERE {where} AND {Durable} RETURNING 1) "
        + "SELECT count(*) FROM changed";

    public override string Beat(string query, string where) =>
        $"WITH changed AS (UPDATE ccr.slots SET beat = beat + 1 WHERE {where} AND {Durable}) {query}";

    public override string Write(BatchWrite write)
    {
        string node = $"node = '{write.Node}'";
        string fence = write.Follows == 0 ? write.Fence : $"{write.Fence} AND NOT EXISTS "
            + $"(SELECT FROM ccr.log WHERE {node} AND position = {write.Follows} AND batch = '')";
        if (write.Fills > 0)
        {
            return $"WITH mine AS (SELECT FROM ccr.slots WHERE {fence} AND {Durable} FOR NO KEY UPDATE) "
                + $"UPDATE ccr.log SET batch = {BytesOf(write)} WHERE {node} AND position = {write.Fills} "
                + "AND EXISTS (SELECT FROM mine) RETURNING 1";
        }

        // The range of positions skips deleted rows that an old snapshot keeps. A repeated reservation must not
        // overwrite a batch.
        string more = write.Snapshot is not null
            ? $", old AS (DELETE FROM ccr.log WHERE node = (SELECT node FROM mine) AND position <> {write.To} "
                + $"AND position BETWEEN (SELECT first_position FROM ccr.slots WHERE {node}) AND {long.MaxValue})"
            : write.Reserves == 0 ? ""
            : $", reserved AS (INSERT INTO ccr.log SELECT node, pg_catalog.generate_series({write.At + 1}, "
                + $"{write.To}), '' FROM mine ON CONFLICT DO NOTHING)";
        return WriteOf(write.Set, fence, $"{write.At}", BytesOf(write), more);
    }

    public override string PlainWrite { get; } = WriteOf(
        "position = $4, beat = beat + 1", "node = $1 AND mark = $2 AND position IN ($3, $4)", "$4", "$5");

    /// <summary>
    /// Ends the sessions with these tags. It spares a commit that waits for a synchronous standby, which would
    /// otherwise become visible without the standby.
    /// </summary>
    public override Task EndSessionsAsync(
        DbConnection connection, IEnumerable<string> tags, CancellationToken cancel)
    {
        string list = $"'{string.Join("', '", tags)}'";
        return Sql.ExecuteAsync(
            connection,
            $"""
            SELECT pg_terminate_backend(pid) FROM pg_catalog.pg_stat_activity
            WHERE datname = current_database() AND pid <> pg_backend_pid()
                AND ({PostgreSqlDialect.SessionTag} IN ({list}) OR pid IN ({PostgreSqlDialect.TaggedBackends(list)}))
                AND (xact_start IS NOT NULL OR application_name LIKE 'ccr-manager %-r0 %')
                AND wait_event IS DISTINCT FROM 'SyncRep'
            """, cancel);
    }

    /// <summary>Reads each session's tag from its application name.</summary>
    protected override string Pollers(NodeName node, string? shownTag) => $"""
        SELECT {PostgreSqlDialect.SessionTag},
            CASE WHEN state = 'idle' THEN extract(epoch FROM clock_timestamp() - state_change)::bigint END
        FROM pg_catalog.pg_stat_activity
        WHERE datname = current_database() AND application_name LIKE 'ccr-manager {node} %'
        """;

    private static string BytesOf(BatchWrite write) => $"pg_catalog.decode('{write.Hex}', 'hex')";

    private static string WriteOf(string set, string fence, string to, string batch, string more = "") =>
        $"WITH mine AS (UPDATE ccr.slots SET {set} WHERE {fence} AND {Durable} RETURNING node){more}"
        + $" INSERT INTO ccr.log SELECT node, {to}, {batch} FROM mine "
        + "ON CONFLICT (node, position) DO UPDATE SET batch = excluded.batch RETURNING 1";

    /// <exception cref="StoreDeniedException">The tables can be neither used nor created.</exception>
    private static async Task<Catalog> CatalogAsync(DbConnection connection, CancellationToken cancel)
    {
        (string role, bool hasSchema, bool hasTables, bool mayCreate, bool mayUse, bool isPlain, bool hasKeys) =
            (await Sql.RowsAsync(
                connection, CatalogQuery,
                r => (r.Text(0), r.GetBoolean(1), r.GetBoolean(2), r.GetBoolean(3), r.GetBoolean(4), r.GetBoolean(5),
                    r.GetBoolean(6)),
                cancel).ConfigureAwait(false))[0];
        if (hasTables && mayUse && !hasKeys)
        {
            throw new StoreMissingException(NoKeys);
        }

        if (!hasTables && await CcrSchema.ObjectionAsync(connection, ["ccr.slots", "ccr.log"], cancel)
            .ConfigureAwait(false) is { } hiding)
        {
            throw new StoreDeniedException(hiding);
        }

        string script = SetupAdvice.SqlCommandOfPostgreSql(role);
        role = SqlText.Name(role);
        return (hasTables ? mayUse : mayCreate)
            ? new Catalog(hasSchema, hasTables, isPlain)
            : throw new StoreDeniedException(
                $"The role {role} may not {(hasTables ? "use" : "create")} the tables ccr.slots and ccr.log. "
                + (hasTables ? "Their owner can run" : $"An administrator can create them ({script}), and then run")
                + $": GRANT USAGE ON SCHEMA ccr TO {role}; "
                + $"GRANT SELECT, INSERT, UPDATE, DELETE ON ccr.slots, ccr.log TO {role};")
            {
                HasTables = hasTables,
            };
    }

    private static async Task CreateAsync(DbConnection connection, Catalog catalog, CancellationToken cancel)
    {
        if (catalog.HasTables)
        {
            return;
        }

        try
        {
            // The advisory lock is that of ccr.decisions. IF NOT EXISTS fails when two sessions create the same object.
            string schema = catalog.HasSchema ? "" : "CREATE SCHEMA IF NOT EXISTS ccr; ";
            await Sql.CommitAsync(
                connection, $"{Begin}SELECT pg_advisory_xact_lock(1128486449); {schema}{Tables}{Commit}", cancel)
                .ConfigureAwait(false);
        }
        catch (DbException e) when (e.SqlState is "42501" or "P0001") // an event trigger can forbid it, too
        {
            throw new StoreDeniedException(
                $"The tables ccr.slots and ccr.log cannot be created ({Printable.Clause(e.Message)}).", e);
        }
    }

    private static async Task<bool> HasTimelineAsync(DbConnection connection, CancellationToken cancel)
    {
        try
        {
            await Sql.ScalarAsync(connection, $"SELECT {Timeline}", cancel).ConfigureAwait(false);
            return true;
        }
        catch (DbException e) when (XaDialect.IsAnswer(e, connection))
        {
            return false; // some cloud databases reject the WAL functions
        }
    }

    /// <summary>What the catalog shows. IsPlain means that sessions are read-committed and may write.</summary>
    private sealed record Catalog(bool HasSchema, bool HasTables, bool IsPlain);
}
