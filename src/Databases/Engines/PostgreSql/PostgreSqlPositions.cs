using System.Globalization;
using Ccr.Client;

namespace Ccr.Resources.Xa;

/// <summary>
/// Reads the WAL positions of PostgreSQL's standbys. The functions take less time to plan than their views. A role
/// without pg_read_all_stats sees only the process, the name and the database of a sender, and every slot.
/// </summary>
/// <remarks>
/// Planning a full reading costs more than a commit. So while the senders stay the same, a small query reads only their
/// positions.
/// </remarks>
internal sealed class PostgreSqlPositions(TimeProvider time) : StandbySql
{
    /// <summary>Only a full reading shows a new slot that is inactive, so it is repeated after this time.</summary>
    public const int FullReadingMs = 100;

    /// <summary>It calls each function that a reading needs, because a hosted server may reject any of them.</summary>
    public const string TimelineQuery = $"""
        SELECT CASE WHEN NOT pg_catalog.pg_is_in_recovery() THEN concat_ws('/', {Life}, system_identifier,
            left(pg_catalog.pg_walfile_name(pg_catalog.pg_current_wal_flush_lsn()), 8),
            coalesce(pg_catalog.pg_last_wal_replay_lsn() - '0/0', 0), (SELECT count(*) FROM {Slots})) END
        FROM pg_catalog.pg_control_system()
        """;

    private const string Life = PostgreSqlStandbys.Life, Waits = PostgreSqlStandbys.Waits;
    private const string Flushed = "pg_catalog.pg_current_wal_flush_lsn() - '0/0'";
    private const string Slots = "pg_catalog.pg_get_replication_slots()";

    private const string NoSlots =
        "(SELECT ''::text slot_name, ''::text slot_type, 0 active_pid, NULL::pg_lsn restart_lsn WHERE false)";

    /// <summary>The application may have chosen a role with fewer rights.</summary>
    private const string AsLogin = "SELECT concat(pg_catalog.set_config('role', NULL, true)";

    /// <summary>
    /// The number of a <see cref="ReceiverKind"/>. An archiver replays nothing, but a role without the right cannot see
    /// that, so the usual ones are also known by name. Every role sees a base backup's progress and its temporary slot.
    /// Its second connection has the same name. If commits wait, an only receiver is the synchronous one.
    /// </summary>
    private const string Kind = $"""
        CASE WHEN a.datid IS NOT NULL OR r.state IN ('startup', 'backup') OR s.slot_name ~ '^pg_basebackup_[0-9]+$'
                OR bool_or(b.pid IS NOT NULL) OVER (PARTITION BY a.application_name)
                OR r.reply_time IS NOT NULL AND r.replay_lsn IS NULL OR a.application_name IN (
                    'pg_basebackup', 'pg_receivewal', 'barman_receive_wal', 'barman_streaming_backup') THEN 0
            WHEN r.state = 'catchup' THEN 1
            WHEN {Waits} AND (r.sync_state = 'sync' OR count(*) OVER () = 1) THEN 2 ELSE 3 END
        """;

    /// <summary>Null unless the last full reading had a position for each standby.</summary>
    private volatile FullReading? _full;

    /// <summary>The slot of a physical standby follows the position that the standby has flushed.</summary>
    public static string ReadingQuery { get; } = ReadingOf(Flushed, Slots);

    /// <summary>Returns a row for each sender. An aggregate would double the query's cost.</summary>
    public static string SmallQuery { get; } = SmallOf("flush_lsn", "");

    /// <summary>The same for a role that sees the positions only in the slots.</summary>
    private static string SmallQueryOfSlots { get; } =
        SmallOf("coalesce(flush_lsn, restart_lsn)", $" LEFT JOIN {Slots} ON active_pid = pid");

    public override string HowToGrant =>
        "Give the standby a replication slot, or grant pg_read_all_stats to the application's role.";

    public override Task<string> SendersAsync(StandbyQuery query) =>
        query.TextAsync($"SELECT {PostgreSqlStandbys.Senders}");

    public override async Task<ServerTimeline> TimelineAsync(StandbyQuery query) =>
        ServerTimeline.Parse(await query.TextAsync($"{AsLogin}); {TimelineQuery}").ConfigureAwait(false));

    public override async Task<StandbyReading> ReadAsync(
        StandbyQuery query, int pauseMs, bool hasPositions, Func<Receiver, bool> isIgnored)
    {
        string pause = pauseMs > 0
            ? string.Create(CultureInfo.InvariantCulture, $", pg_catalog.pg_sleep({pauseMs} / 1000.0)")
            : "";
        long nowMs = time.NowMs();
        if (hasPositions && _full is { } full && nowMs - full.AtMs < FullReadingMs)
        {
            string small = full.Reading.Senders.Contains("streaming", StringComparison.Ordinal)
                ? SmallQuery
                : SmallQueryOfSlots;
            List<string[]> rows = await query.RowsAsync($"{AsLogin}{pause}); {small}").ConfigureAwait(false);
            if (Advanced(full.Reading, rows[1..]) is { } advanced)
            {
                return advanced;
            }

            pause = "";
        }

        StandbyReading reading = StandbyReading.Parse(await query
            .TextAsync($"{AsLogin}{pause}); {(hasPositions ? ReadingQuery : ReadingOf("0", NoSlots))}")
            .ConfigureAwait(false));
        _full = HasAllPositions(reading) ? new(reading, nowMs) : null;
        return reading with { Receivers = Array.ConvertAll(reading.Receivers, Explained) };
    }

    private static bool HasAllPositions(StandbyReading reading) => reading is { Flushed: > 0, Receivers: [_, ..] }
        && Array.TrueForAll(reading.Receivers, static one =>
            one is { Kind: ReceiverKind.Other } or { Kind: not ReceiverKind.Missing, Position: > 0 });

    /// <summary>Gives a full reading the positions of a small one. Null if anything else has changed.</summary>
    private static StandbyReading? Advanced(StandbyReading full, List<string[]> rows)
    {
        if (rows is [] || rows.Count != full.Receivers.Length
            || rows[0][0] + string.Join(',', rows.Select(static row => row[1])) != full.Senders)
        {
            return null;
        }

        StandbyReading now = new(full.Senders, Number(rows[^1][3]), Array.ConvertAll(
            full.Receivers, one => one with { Position = Number(rows.Find(row => row[2] == one.Process)?[4]) }));
        return HasAllPositions(now) ? now : null;

        static long Number(string? digits) => digits is [_, ..] ? long.Parse(digits, CultureInfo.InvariantCulture) : 0;
    }

    /// <summary>The first two columns are the parts of <see cref="PostgreSqlStandbys.Senders"/>.</summary>
    private static string SmallOf(string position, string join) =>
        $"SELECT concat({Life}, '/', {Waits}, '/'), {PostgreSqlStandbys.Sender}, concat(pid), concat({Flushed}), "
        + $"concat({position} - '0/0') FROM {PostgreSqlStandbys.SenderRows}{join}";

    private static Receiver Explained(Receiver one) => one.Kind != ReceiverKind.Missing ? one : one with
    {
        Why = "its replication slot is inactive. Start the standby. If it is gone for good, run "
            + $"SELECT pg_drop_replication_slot('{one.Slot}').",
    };

    /// <summary>The slot pg_conflict_detection serves logical subscriptions.</summary>
    private static string ReadingOf(string flushed, string slots) => $"""
        SELECT concat_ws(chr(10), {PostgreSqlStandbys.Senders}, {flushed}, string_agg(line, chr(10))) FROM (
            SELECT concat(r.pid, chr(9), a.application_name, chr(9), s.slot_name, chr(9), {Kind}, chr(9),
                coalesce(coalesce(r.flush_lsn, s.restart_lsn) - '0/0', 0))
            FROM pg_catalog.pg_stat_get_wal_senders() r LEFT JOIN pg_catalog.pg_stat_get_activity(NULL) a USING (pid)
                LEFT JOIN {slots} s ON s.active_pid = r.pid
                LEFT JOIN pg_catalog.pg_stat_get_progress_info('BASEBACKUP') b ON b.pid = r.pid
            UNION ALL
            SELECT concat(chr(9), chr(9), s.slot_name, chr(9), 4, chr(9), coalesce(s.restart_lsn - '0/0', 0))
            FROM {slots} s
            WHERE s.slot_type = 'physical' AND s.active_pid IS NULL AND s.slot_name <> 'pg_conflict_detection'
            ) receivers (line)
        """;

    private sealed record FullReading(StandbyReading Reading, long AtMs);
}
