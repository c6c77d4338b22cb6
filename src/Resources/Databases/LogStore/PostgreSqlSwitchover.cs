using System.Buffers.Binary;
using System.Globalization;

namespace Ccr.Resources.Databases;

/// <summary>
/// Tells a clean switchover from a failover (ADR 0030). The last record that the promoted standby has replayed is then
/// the old primary's shutdown checkpoint. No view shows that record, so it is read from the WAL.
/// </summary>
internal static class PostgreSqlSwitchover
{
    /// <summary>A record header of 24 bytes, a data header of 2, and the checkpoint, padded to eight bytes.</summary>
    private const int RecordBytes = 114, PaddedBytes = 120, DataAt = 26, PageHeaderBytes = 24;

    private const string MayRead = "SELECT has_function_privilege("
        + "'pg_catalog.pg_read_binary_file(text, bigint, bigint, boolean)', 'EXECUTE')::text";

    private const string Timeline = "SELECT left(pg_catalog.pg_walfile_name(pg_catalog.pg_current_wal_lsn()), 8)";

    // A promotion copies the last segment of the old timeline to the new one.
    private const string LastReplayed = """
        SELECT concat_ws('/', lsn - '0/0', current_setting('wal_block_size'), encode(pg_catalog.pg_read_binary_file(
            'pg_wal/' || file_name, greatest(file_offset - 144, 0), least(file_offset, 144), true), 'hex'))
        FROM pg_catalog.pg_last_wal_replay_lsn() lsn, pg_catalog.pg_walfile_name_offset(lsn)
        """;

    /// <summary>0 where the server rejects the WAL functions.</summary>
    public static long TimelineOf(Func<string, string> ask) =>
        long.TryParse(ask(Timeline), NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out long number)
            ? number
            : 0;

    public static bool FollowsShutdown(long timeline, Func<string, string> ask) => ask(MayRead) == "true"
        && ask(LastReplayed).Split('/') is [string end, string page, string hex]
        && IsShutdown(
            Convert.FromHexString(hex), long.Parse(end, CultureInfo.InvariantCulture),
            int.Parse(page, CultureInfo.InvariantCulture), timeline);

    /// <summary>True when these bytes of the WAL end with the shutdown checkpoint of a timeline.</summary>
    /// <param name="wal">The bytes before the end of a record.</param>
    /// <param name="end">The position of that end.</param>
    /// <param name="pageBytes">The size of a WAL page. A record continues after the header of the next page.</param>
    /// <param name="timeline">The timeline.</param>
    public static bool IsShutdown(byte[] wal, long end, int pageBytes, long timeline)
    {
        int inPage = (int)((end - 1) % pageBytes) + 1;
        long start = end - PaddedBytes;
        if (inPage is > PageHeaderBytes and < PaddedBytes + PageHeaderBytes && wal.Length >= inPage)
        {
            wal = [.. wal[..^inPage], .. wal[^(inPage - PageHeaderBytes)..]];
            start -= PageHeaderBytes;
        }

        // The kind and the resource manager are both 0. Only at a shutdown does redo begin at the checkpoint itself.
        ReadOnlySpan<byte> record = wal.AsSpan(Math.Max(0, wal.Length - PaddedBytes));
        return record.Length == PaddedBytes && BinaryPrimitives.ReadInt32LittleEndian(record) == RecordBytes
            && record[16] == 0 && record[17] == 0 && BinaryPrimitives.ReadInt64LittleEndian(record[DataAt..]) == start
            && BinaryPrimitives.ReadUInt32LittleEndian(record[(DataAt + 8)..]) == timeline;
    }
}
