using System.Buffers.Binary;
using System.Data.Common;
using System.Globalization;

namespace Ccr.Resources.Xa;

/// <summary>
/// The old primary's shutdown checkpoint. After a clean switchover it is the last record that the promoted standby has
/// replayed (ADR 0030). No view shows that record, so it is read from the WAL.
/// </summary>
/// <param name="Timeline">The old primary's timeline.</param>
/// <param name="NextXid">
/// The new primary has not reused any transaction ID below this one. 0 if it is not known.
/// </param>
internal sealed record PostgreSqlShutdown(long Timeline, ulong NextXid)
{
    public const string MayRead = "SELECT has_function_privilege("
        + "'pg_catalog.pg_read_binary_file(text, bigint, bigint, boolean)', 'EXECUTE')::text";

    // A promotion copies the last segment of the old timeline to the new one.
    public const string LastReplayed = """
        SELECT concat_ws('/', lsn - '0/0', current_setting('wal_block_size'), encode(pg_catalog.pg_read_binary_file(
            'pg_wal/' || file_name, greatest(file_offset - 288, 0), least(file_offset, 288), true), 'hex'))
        FROM pg_catalog.pg_last_wal_replay_lsn() lsn, pg_catalog.pg_walfile_name_offset(lsn)
        """;

    /// <summary>A record header of 24 bytes and a data header of 2 precede the checkpoint, whose size varies.</summary>
    private const int DataAt = 26, TimelineAt = DataAt + 8, PageHeaderBytes = 24, Alignment = 8;

    /// <summary>
    /// Reads the checkpoint. Returns null after any failover but a clean switchover, and if the user may not read the
    /// WAL.
    /// </summary>
    public static async Task<PostgreSqlShutdown?> ReadAsync(DbConnection connection, CancellationToken cancel)
    {
        return await QueryAsync(MayRead).ConfigureAwait(false) is "true"
            ? Parse($"{await QueryAsync(LastReplayed).ConfigureAwait(false)}")
            : null;

        Task<object?> QueryAsync(string query) =>
            WalFunctions.UnlessRejectedAsync(connection, Sql.ScalarAsync(connection, query, cancel), cancel);
    }

    /// <summary>Parses the result of <see cref="LastReplayed"/>.</summary>
    public static PostgreSqlShutdown? Parse(string result) => result.Split('/') is [string end, string page, string hex]
        ? Parse(
            Convert.FromHexString(hex), long.Parse(end, CultureInfo.InvariantCulture),
            int.Parse(page, CultureInfo.InvariantCulture))
        : null;

    /// <summary>Null unless these bytes of the WAL end with a shutdown checkpoint.</summary>
    /// <param name="wal">The bytes before the end of a record.</param>
    /// <param name="end">The position of that end.</param>
    /// <param name="pageBytes">The size of a WAL page. A record continues after the header of the next page.</param>
    public static PostgreSqlShutdown? Parse(byte[] wal, long end, int pageBytes)
    {
        int inPage = (int)((end - 1) % pageBytes) + 1;
        bool isDivided = inPage > PageHeaderBytes && wal.Length >= inPage;
        wal = isDivided ? [.. wal[..^inPage], .. wal[^(inPage - PageHeaderBytes)..]] : wal;
        for (int padded = 64; padded <= wal.Length; padded += Alignment)
        {
            // The kind and the resource manager are both 0. Only at a shutdown does redo begin at the record itself.
            ReadOnlySpan<byte> record = wal.AsSpan(wal.Length - padded);
            long start = end - padded - (isDivided && padded > inPage - PageHeaderBytes ? PageHeaderBytes : 0);
            int bytes = BinaryPrimitives.ReadInt32LittleEndian(record);
            if (bytes > padded - Alignment && bytes <= padded && record[16] == 0 && record[17] == 0
                && BinaryPrimitives.ReadInt64LittleEndian(record[DataAt..]) == start)
            {
                // PostgreSQL 19 has made the checkpoint longer.
                int? nextXidAt = bytes switch { 114 => DataAt + 24, 122 => DataAt + 32, _ => null };
                return new PostgreSqlShutdown(
                    BinaryPrimitives.ReadUInt32LittleEndian(record[TimelineAt..]),
                    nextXidAt is { } at ? BinaryPrimitives.ReadUInt64LittleEndian(record[at..]) : 0);
            }
        }

        return null;
    }

    /// <summary>True when the old primary had assigned the branch's transaction ID before it stopped.</summary>
    public bool Covers(BranchNote note) => note.Timeline == Timeline && note.Xid < NextXid;
}
