using System.Buffers.Binary;
using System.Data.Common;
using System.Globalization;

namespace Ccr.Resources.Xa;

/// <summary>
/// Reads pg_locks, and publishes bytes as the keys of shared advisory locks. That needs no table and no privilege. A
/// key has a 16-bit position and 48 bits of content. The first key holds the format's version and the length.
/// </summary>
internal sealed class PostgreSqlLockViews(DbConnection connection) : ILockViews
{
    private const int ChunkBytes = 6;
    private const ulong FirstPosition = 0xCC00;
    private const ulong Header = 0xCC00_6363_7231_0000; // "ccr1"

    // The planner misjudges these views. It would compile each query, and scan all locks for each lock.
    private const string Begin =
        "BEGIN ISOLATION LEVEL READ COMMITTED; SET LOCAL jit = off; SET LOCAL enable_nestloop = off";

    private const string Keys = """
        SELECT pid, (classid::int8 << 32) | objid::int8 FROM pg_catalog.pg_locks
        WHERE locktype = 'advisory' AND objsubid = 1 AND mode = 'ShareLock' AND pid <> pg_catalog.pg_backend_pid()
            AND database = (SELECT oid FROM pg_catalog.pg_database WHERE datname = current_database())
        """;

    private bool _hasBegun;

    public bool IsCached => false;

    public async Task<List<LockWait>> ReadWaitsAsync(int[] waitingTwice)
    {
        PostgreSqlLockQueue[] queues = await ReadQueuesAsync(waitingTwice).ConfigureAwait(false);
        if (queues.SelectMany(queue => queue.InDoubt).Except(waitingTwice).ToArray() is [_, ..] inDoubt)
        {
            queues = await ReadQueuesAsync([.. waitingTwice, .. inDoubt]).ConfigureAwait(false);
        }

        return [.. queues.SelectMany(queue => queue.Waits)];
    }

    public async Task<IEnumerable<byte[]>> ReadPublishedAsync() =>
        (await Sql.RowsAsync(connection, Keys, static row => (Pid: row.Number(0), Key: (ulong)row.Number(1)), default)
            .ConfigureAwait(false)).GroupBy(one => one.Pid, one => one.Key).Select(keys => Decode([.. keys.Order()]));

    public Task PublishAsync(byte[] content) => Sql.ExecuteAsync(
        connection,
        $"ROLLBACK; {Begin}; SELECT count(pg_catalog.pg_try_advisory_xact_lock_shared(k)) FROM unnest('{{"
        + string.Join(',', Encode(content).Select(key => ((long)key).ToString(CultureInfo.InvariantCulture)))
        + "}'::int8[]) k",
        default);

    public Task CancelAsync(int backend) => SignalAsync("pg_cancel_backend", backend);

    public Task TerminateAsync(int backend) => SignalAsync("pg_terminate_backend", backend);

    public async ValueTask DisposeAsync()
    {
        await using (connection.ConfigureAwait(false))
        {
            await Sql.ExecuteAsync(connection, "ROLLBACK", default).ConfigureAwait(false);
        }
    }

    internal static IEnumerable<ulong> Encode(byte[] content) => content.Chunk(ChunkBytes)
        .Select(static (chunk, i) => ((FirstPosition + 1 + (ulong)i) << 48)
            | BinaryPrimitives.ReadUInt64LittleEndian([.. chunk, .. new byte[sizeof(ulong)]]))
        .Prepend(Header | (ushort)content.Length);

    /// <summary>
    /// Decodes the published bytes. Returns none for an application's own locks, and while a detector is replacing its
    /// keys.
    /// </summary>
    internal static byte[] Decode(ulong[] sorted)
    {
        int length = (ushort)sorted[0];
        if (sorted[0] >> 16 != Header >> 16 || sorted.Length - 1 != (length + ChunkBytes - 1) / ChunkBytes)
        {
            return [];
        }

        byte[] content = new byte[length + sizeof(ulong)];
        for (int i = 1; i < sorted.Length; i++)
        {
            BinaryPrimitives.WriteUInt64LittleEndian(content.AsSpan((i - 1) * ChunkBytes), sorted[i]);
        }

        return content[..length];
    }

    /// <summary>
    /// Selects the holders and waiters of each lock that has a queue, and the blockers of some. A parallel worker
    /// counts as its leader, as in pg_blocking_pids. A transaction would keep its first view of pg_stat_activity, so the
    /// last statement drops that, and returns no row.
    /// </summary>
    private static string QueuesQuery(int[] placed) => $"""
        WITH locks AS MATERIALIZED (SELECT * FROM pg_catalog.pg_locks WHERE mode <> 'SIReadLock'),
        leaders AS MATERIALIZED (
            SELECT a.pid AS worker, s.pid, s.virtualtransaction AS owner FROM pg_catalog.pg_stat_activity a
            JOIN locks s ON s.pid = a.leader_pid AND s.virtualxid = s.virtualtransaction),
        grouped AS MATERIALIZED (
            SELECT coalesce(g.pid, s.pid) AS pid, mode, granted, locktype, transactionid,
                coalesce(g.owner, virtualtransaction) AS owner, ROW(locktype, database, relation, page, tuple,
                    virtualxid, transactionid, classid, objid, objsubid)::text AS target
            FROM locks s LEFT JOIN leaders g ON g.worker = s.pid)
        SELECT l.target, coalesce(l.pid || ':' || l.owner, 'x' || own.transactionid || ':'), l.pid, l.mode, l.granted,
            CASE WHEN NOT l.granted AND l.pid = ANY (ARRAY[{string.Join(',', placed)}]::int[])
                THEN array_to_string(pg_catalog.pg_blocking_pids(l.pid), ' ') END
        FROM grouped l
        LEFT JOIN grouped own ON l.pid IS NULL AND own.pid IS NULL AND own.owner = l.owner
            AND own.locktype = 'transactionid'
        WHERE l.target IN (SELECT target FROM grouped WHERE NOT granted);
        SELECT pg_catalog.pg_stat_clear_snapshot() OFFSET 1
        """;

    private static PostgreSqlLockQueue.Row ReadRow(DbDataReader row) => new(
        row.Text(0), row.Text(1), (int)row.Number(2), row.Text(3), IsGranted: row.Number(4) != 0,
        [.. row.Text(5).Split(' ', StringSplitOptions.RemoveEmptyEntries).Select(int.Parse)]);

    private async Task<PostgreSqlLockQueue[]> ReadQueuesAsync(int[] placed)
    {
        string query = _hasBegun ? QueuesQuery(placed) : $"{Begin}; {QueuesQuery(placed)}";
        _hasBegun = true;
        return
        [
            .. (await Sql.RowsAsync(connection, query, ReadRow, default).ConfigureAwait(false))
                .GroupBy(row => row.Target).Select(rows => new PostgreSqlLockQueue(rows)),
        ];
    }

    /// <summary>The login role owns the backends, also if the application's sessions begin with SET ROLE.</summary>
    private Task<int> SignalAsync(string function, int backend) => Sql.ExecuteAsync(
        connection,
        string.Create(CultureInfo.InvariantCulture, $"SET LOCAL ROLE NONE; SELECT pg_catalog.{function}({backend})"),
        default);
}
