using System.Data.Common;
using System.Globalization;

namespace Ccr.Resources.Xa;

// What became of a transaction whose answer was lost.
public sealed partial class PostgreSqlDialect
{
    /// <inheritdoc/>
    public override async Task<TransactionFate> SettleAsync(
        DbConnection connection, ulong xid, CancellationToken cancel = default)
    {
        if (xid == 0)
        {
            return TransactionFate.Unknown;
        }

        try
        {
            object? status = await Sql.ScalarAsync(
                connection, $"SELECT pg_xact_status('{xid.ToString(CultureInfo.InvariantCulture)}'::xid8)", cancel)
                .ConfigureAwait(false);
            return FateOf(status as string);
        }
        catch (DbException e) when (e.SqlState == InvalidParameter)
        {
            return TransactionFate.NeverGiven;
        }
    }

    /// <inheritdoc/>
    public override async Task<IReadOnlyList<TransactionFate>> SettleAllAsync(
        DbConnection connection, IReadOnlyList<ulong> xids, CancellationToken cancel = default)
    {
        if (xids.Count > 1)
        {
            try
            {
                string numbers = string.Join(',', xids.Select(x => x.ToString(CultureInfo.InvariantCulture)));
                return await Sql.RowsAsync(
                    connection,
                    "SELECT CASE WHEN x <> '0' THEN pg_xact_status(x) END "
                    + $"FROM unnest('{{{numbers}}}'::xid8[]) WITH ORDINALITY AS one(x, n) ORDER BY n",
                    static row => FateOf(row.IsDBNull(0) ? null : row.GetString(0)), cancel).ConfigureAwait(false);
            }
            catch (DbException e) when (e.SqlState == InvalidParameter)
            {
                // One of them was never given, and nothing is said of the others: each is asked for by itself.
            }
        }

        return await base.SettleAllAsync(connection, xids, cancel).ConfigureAwait(false);
    }

    /// <inheritdoc/>
    /// <remarks>
    /// The timeline is asked for last: it only rises, so that what was said before is of the same one.
    /// </remarks>
    public override async Task<IReadOnlyList<TransactionFate>> FatesAsync(
        DbConnection connection, IReadOnlyList<BranchNote> notes, CancellationToken cancel = default)
    {
        IReadOnlyList<TransactionFate> fates =
            await base.FatesAsync(connection, notes, cancel).ConfigureAwait(false);
        if (!notes.Any(note => note.Timeline != 0))
        {
            return fates;
        }

        int? now = (await WalFunctions.UnlessRejectedAsync(connection, LifeAsync(connection, cancel), cancel)
            .ConfigureAwait(false))?.Timeline;
        bool IsCurrent(BranchNote note) => note.Timeline == 0 || note.Timeline == now;
        PostgreSqlShutdown? shutdown = notes.All(IsCurrent)
            ? null
            : await PostgreSqlShutdown.ReadAsync(connection, cancel).ConfigureAwait(false);
        return
        [
            .. fates.Zip(
                notes,
                (fate, note) => IsCurrent(note) || shutdown?.Covers(note) == true ? fate : OnAnotherTimeline(fate)),
        ];
    }

    /// <inheritdoc/>
    public override async Task<ServerLife?> LifeAsync(DbConnection connection, CancellationToken cancel = default)
    {
        // A segment of the log is named after its timeline. What pg_control_checkpoint says is old for minutes after a
        // promotion.
        List<ServerLife> rows = await Sql.RowsAsync(
            connection, $"SELECT {Life}, left(pg_walfile_name(pg_current_wal_insert_lsn()), 8)",
            static row => new ServerLife(
                LifeOf(row, 0), int.Parse(row.Text(1), NumberStyles.HexNumber, CultureInfo.InvariantCulture)),
            cancel).ConfigureAwait(false);
        return rows[0];
    }

    /// <summary>
    /// What a number says on another timeline. One that is not given there yet, or was given to a transaction that
    /// was undone, shows all the same that the branch's work is not there.
    /// </summary>
    private static TransactionFate OnAnotherTimeline(TransactionFate fate) =>
        fate is TransactionFate.Committed or TransactionFate.InProgress ? TransactionFate.Doubtful : fate;

    /// <inheritdoc/>
    /// <remarks>
    /// Its statistics begin anew after a crash, of one backend too, and never after an orderly stop. Who resets them by
    /// hand is taken for a crash.
    /// </remarks>
    public override async Task<bool> HasCrashedAsync(
        DbConnection connection, TimeSpan since, CancellationToken cancel = default)
    {
        string ms = since.TotalMilliseconds.ToString("F0", CultureInfo.InvariantCulture);
        return await Sql.ScalarAsync(
            connection,
            $"SELECT pg_stat_get_bgwriter_stat_reset_time() < clock_timestamp() - interval '{ms} ms'",
            cancel).ConfigureAwait(false) is not true;
    }

    /// <inheritdoc/>
    /// <remarks>
    /// A copy has another postmaster. Its statistics alone say nothing: it never had the crash of the server whose
    /// place it took.
    /// </remarks>
    public override async Task<bool> IsSameLifeAsync(
        DbConnection connection, long life, TimeSpan since, CancellationToken cancel = default) =>
        life != 0
        && await StartedAsync(connection, cancel).ConfigureAwait(false) == life
        && !await HasCrashedAsync(connection, since, cancel).ConfigureAwait(false);

    internal override async Task<long> StartedAsync(DbConnection connection, CancellationToken cancel) =>
        (await Sql.RowsAsync(connection, $"SELECT {Life}", static row => LifeOf(row, 0), cancel)
            .ConfigureAwait(false))[0];

    /// <summary>UTC ticks, whichever type and time zone the application has chosen for timestamps.</summary>
    internal static long LifeOf(DbDataReader row, int column) => row.IsDBNull(column) ? 0
        : row.GetDateTime(column) is var time && time.Kind == DateTimeKind.Local ? time.ToUniversalTime().Ticks
        : time.Ticks;

    internal static TransactionFate FateOf(string? status) => status switch
    {
        "committed" => TransactionFate.Committed,
        "aborted" => TransactionFate.RolledBack,
        "in progress" => TransactionFate.InProgress,
        _ => TransactionFate.Unknown,
    };
}
