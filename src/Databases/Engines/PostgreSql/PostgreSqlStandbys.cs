using System.Data.Common;
using Ccr.Protocol.Messages;

namespace Ccr.Resources.Xa;

/// <summary>
/// Waits until the synchronous standbys have everything that the primary shows. A transaction whose wait for them was
/// cancelled, or whose backend was terminated, is visible on the primary, and a failover can still undo it.
/// </summary>
internal static class PostgreSqlStandbys
{
    /// <summary>An expression for the names of the synchronous standbys. It is empty if the server has none.</summary>
    public const string Names = "pg_catalog.current_setting('synchronous_standby_names')";

    /// <summary>An expression for the text of <see cref="StandbySql.SendersAsync"/>.</summary>
    public const string Senders =
        $"(SELECT concat({Life}, '/', {Waits}, '/', string_agg({Sender}, ',')) FROM {SenderRows})";

    /// <summary>The part of <see cref="Senders"/> for one of the <see cref="SenderRows"/>.</summary>
    public const string Sender = "concat(pid, state, sync_state, replay_lsn IS NULL)";

    public const string SenderRows = "pg_catalog.pg_stat_get_wal_senders()";

    /// <summary>The server's start time. The text of a timestamp would depend on the session's settings.</summary>
    public const string Life =
        "pg_catalog.encode(pg_catalog.timestamptz_send(pg_catalog.pg_postmaster_start_time()), 'hex')";

    /// <summary>An expression that is true if the session's commits wait for a standby.</summary>
    public const string Waits = $"({Names} <> '' AND pg_catalog.current_setting('synchronous_commit') <> 'local')";

    /// <summary>
    /// An expression that is true if commits wait for every standby. Without the right pg_read_all_stats only the
    /// number of standbys can be seen. The functions take less time to plan than their views.
    /// </summary>
    public const string AreAllSynchronous = $"""
        CASE WHEN {Names} = '' THEN false ELSE
            (SELECT reset_val <> 'local' FROM pg_catalog.pg_show_all_settings() WHERE name = 'synchronous_commit')
            AND (SELECT count(*) = 1 OR coalesce(bool_and(coalesce(r.sync_state = 'sync', false))
                    FILTER (WHERE a.datid IS NULL), false)
                FROM pg_catalog.pg_stat_get_wal_senders() r
                    LEFT JOIN pg_catalog.pg_stat_get_activity(NULL) a USING (pid)) END
        """;

    /// <summary>
    /// An expression for the names of the connected physical standbys, for <see cref="Split"/>. A name outlives a
    /// reconnect and a new address. Only a default name gets the address too, which needs pg_read_all_stats. A base
    /// backup is no standby.
    /// </summary>
    public const string Connected = """
        (SELECT coalesce(string_agg(concat(translate(a.application_name, '/,', '__'), '@',
                CASE WHEN a.application_name IN ('walreceiver', pg_catalog.current_setting('cluster_name'))
                    THEN host(a.client_addr) END), ','), '')
            FROM pg_catalog.pg_stat_get_wal_senders() r JOIN pg_catalog.pg_stat_get_activity(NULL) a USING (pid)
            WHERE a.datid IS NULL AND a.application_name <> 'pg_basebackup'
                AND coalesce(r.state, '') NOT IN ('startup', 'backup'))
        """;

    /// <summary>
    /// An expression that makes the COMMIT of its transaction as durable as the server is configured to make it. It
    /// replaces the application's "off" or "local" by the configured value, and a configured "off" by "on". The warning
    /// about a cancelled wait must reach the client.
    /// </summary>
    public const string Forced =
        "coalesce(CASE WHEN pg_catalog.current_setting('synchronous_commit') IN ('off', 'local') THEN "
        + "CASE pg_catalog.set_config('synchronous_commit', NULL, true) "
        + "WHEN 'off' THEN pg_catalog.set_config('synchronous_commit', 'on', true) END END, '') || "
        + "CASE pg_catalog.current_setting('client_min_messages') "
        + "WHEN 'error' THEN pg_catalog.set_config('client_min_messages', 'warning', true) ELSE '' END";

    // Only a transaction that has written to the WAL waits for standbys. This write needs no table and no privilege.
    // Logical decoding drops the message, because it is rolled back. A backend keeps waiting after its client has given
    // up, so the advisory lock limits such backends to eight.
    private const string Write = $"""
        BEGIN ISOLATION LEVEL READ COMMITTED READ WRITE; SET LOCAL lock_timeout = '2s';
        SELECT {Forced}, pg_catalog.pg_advisory_xact_lock(1128486449, pg_catalog.pg_backend_pid() % 8);
        SAVEPOINT ccr; SELECT pg_catalog.pg_logical_emit_message(true, 'ccr', ''); ROLLBACK TO ccr; COMMIT
        """;

    /// <summary>Parses the value of <see cref="Connected"/>.</summary>
    public static string[] Split(string names) => names.Split(',', StringSplitOptions.RemoveEmptyEntries);

    public static async Task<bool> HasAnyAsync(DbConnection connection, CancellationToken cancel) =>
        await Sql.ScalarAsync(connection, $"SELECT {Names} <> '' AND NOT pg_catalog.pg_is_in_recovery()", cancel)
            .ConfigureAwait(false) is true;

    /// <summary>
    /// Waits for the synchronous standbys, and returns at once if there are none. The connection must have no
    /// transaction.
    /// </summary>
    public static async Task AwaitIfAnyAsync(DbConnection connection, CancellationToken cancel)
    {
        if (await HasAnyAsync(connection, cancel).ConfigureAwait(false))
        {
            await AwaitAsync(connection, cancel).ConfigureAwait(false);
        }
    }

    /// <summary>Waits for the synchronous standbys of a server that is known to have some.</summary>
    /// <param name="connection">A connection without a transaction, or with the empty transaction that pins it.</param>
    /// <param name="cancel">Ends the wait.</param>
    /// <param name="isPinned">See <see cref="PreparedSession"/>. The connection stays pinned.</param>
    /// <param name="blocks">See <see cref="Sql"/>.</param>
    public static async Task AwaitAsync(
        DbConnection connection, CancellationToken cancel, bool isPinned = false, bool blocks = false)
    {
        try
        {
            await Sql.CommitAsync(connection, isPinned ? $"ROLLBACK; {Write}; BEGIN" : Write, cancel, blocks)
                .ConfigureAwait(false);
        }
        catch (DbException e) when (XaDialect.IsAnswer(e, connection))
        {
            await Sql.ExecuteAsync(connection, "ROLLBACK", cancel, blocks).ConfigureAwait(false);
            throw new ExplainedException(
                RefusalCode.RetryLater,
                $"PostgreSQL's synchronous standby has not confirmed the latest changes ({e.Message}).", e);
        }
    }
}
