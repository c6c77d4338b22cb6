using System.Data;
using System.Data.Common;
using System.Globalization;

namespace Ccr.Resources.Xa;

public sealed partial class PostgreSqlDialect
{
    // pg_prepared_xacts shows the lower 32 bits of the number; the snapshot's end, 64 bits, is near it. A snapshot
    // holds every prepared transaction, so it is made once, not for each row. "here" has a row where nothing is
    // prepared, too.
    private const string ScanQuery = """
        WITH here AS MATERIALIZED (
            SELECT pg_is_in_recovery() AS standby, pg_snapshot_xmax(pg_current_snapshot())::text AS next,
                   current_setting('is_superuser') = 'on' AS super)
        SELECT standby, gid, transaction::text, owner::text, database::text, database = current_database(),
               (extract(epoch FROM clock_timestamp() - prepared) * 1000)::bigint, next,
               super OR pg_has_role(session_user, owner, 'MEMBER')
        FROM here LEFT JOIN pg_prepared_xacts ON true ORDER BY prepared
        """;

    // A prepared transaction stands in pg_locks without a process, under the virtual transaction that holds the lock on
    // its number. Who waits for one of its locks waits for the same object ("what"); who waits behind such a session
    // says so in pg_blocking_pids. Thousands of them may hold up the same sessions: these are counted once for all.
    private const string OrphanQuery = """
        WITH RECURSIVE locks AS MATERIALIZED (
            SELECT l.*,
                   (locktype, database, relation, page, tuple, transactionid, classid, objid, objsubid)::text AS what
            FROM pg_locks l),
        held AS MATERIALIZED (
            SELECT p.gid, p.transaction, l.what FROM pg_prepared_xacts p
            LEFT JOIN locks x ON x.locktype = 'transactionid' AND x.transactionid = p.transaction AND x.granted
            LEFT JOIN locks l ON l.virtualtransaction = x.virtualtransaction AND l.pid IS NULL),
        waits AS MATERIALIZED (SELECT DISTINCT pid, what FROM locks WHERE NOT granted),
        behind AS MATERIALIZED (
            SELECT DISTINCT w.pid, b.pid AS other
            FROM waits w, unnest(pg_blocking_pids(w.pid)) AS b(pid) WHERE b.pid <> 0),
        queue(first, pid) AS (
            SELECT pid, pid FROM waits
            UNION SELECT q.first, b.pid FROM queue q JOIN behind b ON b.other = q.pid),
        firsts AS MATERIALIZED (
            SELECT h.gid, array_agg(DISTINCT w.pid ORDER BY w.pid) AS pids
            FROM held h JOIN waits w ON w.what = h.what GROUP BY h.gid),
        blocked AS MATERIALIZED (
            SELECT f.pids, count(DISTINCT q.pid) AS sessions,
                   array_to_string((array_agg(DISTINCT q.pid))[1:3], ' ') AS listed
            FROM (SELECT DISTINCT pids FROM firsts) f JOIN queue q ON q.first = ANY (f.pids) GROUP BY f.pids)
        SELECT h.gid, count(h.what), coalesce(max(b.sessions), 0), age(h.transaction)::bigint, max(b.listed)
        FROM held h LEFT JOIN firsts f ON f.gid = h.gid LEFT JOIN blocked b ON b.pids = f.pids
        GROUP BY h.gid, h.transaction
        """;

    // Every user may read these columns. The statement is left out, because it can contain data.
    private const string SessionsQuery = """
        SELECT pid::text, format('pid %s (%s)', pid, concat_ws(', ', usename, nullif(application_name, '')))
        FROM pg_stat_activity
        """;

    private const string StandbyMessage =
        "This PostgreSQL is a standby: the primary's prepared branches cannot be listed or finished here. Connect to "
        + "the primary; with several hosts, Npgsql finds it with 'Target Session Attributes=primary'.";

    /// <inheritdoc/>
    /// <remarks>Throws where the server is a standby, which shows nothing of what is prepared.</remarks>
    public override Task<IReadOnlyList<PreparedBranch>> ScanAsync(
        DbConnection connection, CancellationToken cancel = default) => ScanAsync(connection, prepares: false, cancel);

    internal override async Task<IReadOnlyList<PreparedBranch>> ScanAsync(
        DbConnection connection, bool prepares, CancellationToken cancel) =>
        (await Sql.RowsAsync(connection, ScanQuery, prepares, Read, cancel).ConfigureAwait(false))
            .OfType<PreparedBranch>().ToList();

    /// <inheritdoc/>
    public override async Task<IReadOnlyList<OrphanDetails>> OrphansAsync(
        DbConnection connection, CancellationToken cancel = default)
    {
        DbTransaction transaction =
            await connection.BeginTransactionAsync(IsolationLevel.ReadCommitted, cancel).ConfigureAwait(false);
        await using (transaction.ConfigureAwait(false))
        {
            // The planner takes pg_locks for short, and would compare each lock with each other. Without nested
            // loops it prices the plan so high that it would compile it, which takes seconds.
            await Sql.ExecuteAsync(connection, "SET LOCAL enable_nestloop = off", cancel).ConfigureAwait(false);
            await Sql.ExecuteAsync(connection, "SET LOCAL jit = off", cancel).ConfigureAwait(false);
            List<OrphanDetails> details = await Sql.RowsAsync(
                connection, OrphanQuery,
                static r => new OrphanDetails(r.Text(0), (int)r.Number(1), (int)r.Number(2), r.Number(3))
                {
                    Waiters = r.IsDBNull(4) ? null : r.Text(4),
                },
                cancel).ConfigureAwait(false);
            await transaction.CommitAsync(cancel).ConfigureAwait(false);
            return details.Exists(one => one.Waiters is not null)
                ? await NameWaitersAsync(connection, details, cancel).ConfigureAwait(false)
                : details;
        }
    }

    /// <inheritdoc/>
    public override ValueTask<int> BackendOfAsync(DbConnection connection, CancellationToken cancel = default) =>
        AskForBackendAsync(connection, "SELECT pg_backend_pid()", cancel);

    /// <inheritdoc/>
    public override async Task<BackendState> StateOfBackendAsync(
        DbConnection connection, int backend, CancellationToken cancel = default)
    {
        // A backend that ended and whose number another one took is "in transaction" only while that one is.
        List<string> states = await Sql.RowsAsync(
            connection,
            "SELECT CASE WHEN query IS NULL OR query LIKE '<insufficient%' THEN 'hidden' ELSE state END"
            + string.Create(CultureInfo.InvariantCulture, $" FROM pg_stat_activity WHERE pid = {backend}"),
            static r => r.Text(0), cancel).ConfigureAwait(false);
        return states is not [string state] ? BackendState.Gone : state switch
        {
            "idle" => BackendState.Idle,
            "hidden" or "disabled" => BackendState.Hidden,
            _ => BackendState.InTransaction,
        };
    }

    /// <inheritdoc/>
    public override async Task<bool> EndBackendAsync(
        DbConnection connection, int backend, CancellationToken cancel = default) =>
        await Sql.ScalarAsync(
            connection, string.Create(CultureInfo.InvariantCulture, $"SELECT pg_terminate_backend({backend})"), cancel)
            .ConfigureAwait(false) is true;

    /// <summary>The 64-bit number near <paramref name="next"/> whose lower half is given.</summary>
    internal static ulong Widen(uint lower, ulong next)
    {
        long distance = unchecked((int)(lower - (uint)next));
        return unchecked(next + (ulong)distance);
    }

    /// <summary>Adds the user and the application to each process ID.</summary>
    private static async Task<List<OrphanDetails>> NameWaitersAsync(
        DbConnection connection, List<OrphanDetails> details, CancellationToken cancel)
    {
        ILookup<string, string> names =
            (await Sql.RowsAsync(connection, SessionsQuery, static r => (Pid: r.Text(0), Name: r.Text(1)), cancel)
                .ConfigureAwait(false)).ToLookup(one => one.Pid, one => one.Name);
        return details.ConvertAll(one => one.Waiters is not { } pids ? one
            : one with { Waiters = string.Join(", ", pids.Split(' ').SelectMany(pid => names[pid])) });
    }

    /// <summary>Null: nothing is prepared, and the row says only that the server is the primary.</summary>
    private static PreparedBranch? Read(DbDataReader row)
    {
        if (row.GetBoolean(0))
        {
            throw new StandbyException(StandbyMessage);
        }

        if (row.IsDBNull(1))
        {
            return null;
        }

        string gid = row.Text(1);
        XaName? managed = XaName.TryParseGid(gid, out XaName? ours) ? ours : null;
        AssistedName? assisted = managed is null && AssistedName.TryParse(gid, out AssistedName name) ? name : null;
        ulong xid = Widen(
            uint.Parse(row.Text(2), CultureInfo.InvariantCulture),
            ulong.Parse(row.Text(7), CultureInfo.InvariantCulture));
        return new PreparedBranch(
            gid, managed, assisted, xid, row.Text(3), row.Text(4), !row.IsDBNull(5) && row.GetBoolean(5),
            TimeSpan.FromMilliseconds(row.Number(6)))
        {
            MayBeEnded = !row.IsDBNull(8) && row.GetBoolean(8),
        };
    }
}
