using System.Data.Common;
using System.Globalization;

namespace Ccr.Resources.Xa;

/// <content>Reads positions in the WAL, which show what a promoted standby has.</content>
public sealed partial class PostgreSqlDialect
{
    /// <summary>Without pg_read_all_stats, the state and the position of a standby are null.</summary>
    internal const string LookQuery = $"""
        SELECT system_identifier::text, {Life}, left(pg_catalog.pg_walfile_name(pg_catalog.pg_current_wal_lsn()), 8),
            (coalesce(s.flushed, pg_catalog.pg_current_wal_flush_lsn()) - '0/0')::bigint,
            (pg_catalog.pg_last_wal_replay_lsn() - '0/0')::bigint, s.standbys, {PostgreSqlStandbys.Names} <> '',
            {PostgreSqlStandbys.AreAllSynchronous}, extract(epoch FROM {Life})::text, {PostgreSqlStandbys.Connected}
        FROM pg_catalog.pg_control_system(), (
            SELECT count(*), min(r.flush_lsn) FILTER (WHERE r.sync_state = 'sync')
            FROM pg_catalog.pg_stat_get_wal_senders() r LEFT JOIN pg_catalog.pg_stat_get_activity(NULL) a USING (pid)
            WHERE a.datid IS NULL AND r.state IS DISTINCT FROM 'backup') s (standbys, flushed)
        """;

    /// <summary>
    /// An expression for a WAL position after the transaction's writes. It is null without writes. A standby would
    /// reject the function, but has no writing transaction.
    /// </summary>
    internal const string WritesEnd = "CASE WHEN pg_catalog.pg_current_xact_id_if_assigned() IS NOT NULL "
        + "THEN (pg_catalog.pg_current_wal_insert_lsn() - '0/0')::text END";

    internal override async Task<ServerLook?> LookAsync(DbConnection connection, CancellationToken cancel) =>
        (await Sql.RowsAsync(connection, LookQuery, ReadLook, cancel).ConfigureAwait(false))[0];

    private static ServerLook ReadLook(DbDataReader row) => new(
        row.Text(0), new(LifeOf(row, 1), int.Parse(row.Text(2), NumberStyles.HexNumber, CultureInfo.InvariantCulture)),
        row.Number(3), row.Number(4))
    {
        Standbys = (int)row.Number(5),
        NamesStandbys = row.GetBoolean(6),
        IsSynchronous = row.GetBoolean(7),
        Started = row.Text(8),
        StandbyNames = PostgreSqlStandbys.Split(row.Text(9)),
    };
}
