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

    // The planner overestimates these views, and would compile each query.
    private const string Begin = "BEGIN ISOLATION LEVEL READ COMMITTED; SET LOCAL jit = off";

    private const string Waits = """
        WITH locks AS MATERIALIZED (
            SELECT pid, granted, locktype, transactionid, virtualtransaction AS owner,
                ROW(locktype, database, relation, page, tuple, transactionid, classid, objid, objsubid)::text AS target
            FROM pg_catalog.pg_locks),
        waits AS MATERIALIZED (
            SELECT pid || ':' || owner AS waiter, target, unnest(pg_catalog.pg_blocking_pids(pid)) AS holder
            FROM locks WHERE NOT granted)
        SELECT waiter, pid || ':' || owner FROM waits JOIN locks ON pid = holder AND locktype = 'virtualxid'
        UNION
        SELECT waiter, 'x' || own.transactionid || ':' FROM waits
            JOIN locks held ON holder = 0 AND held.pid IS NULL AND held.target = waits.target
            JOIN locks own ON own.pid IS NULL AND own.owner = held.owner AND own.locktype = 'transactionid'
        """;

    private const string Keys = """
        SELECT pid, (classid::int8 << 32) | objid::int8 FROM pg_catalog.pg_locks
        WHERE locktype = 'advisory' AND objsubid = 1 AND mode = 'ShareLock' AND pid <> pg_catalog.pg_backend_pid()
            AND database = (SELECT oid FROM pg_catalog.pg_database WHERE datname = current_database())
        """;

    private bool _hasBegun;

    public bool IsCached => false;

    public Task<List<LockWait>> ReadWaitsAsync()
    {
        string query = _hasBegun ? Waits : $"{Begin}; {Waits}";
        _hasBegun = true;
        return Sql.RowsAsync(connection, query, static row => new LockWait(row.Text(0), row.Text(1)), default);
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

    /// <summary>The login role owns the backends, also if the application's sessions begin with SET ROLE.</summary>
    private Task<int> SignalAsync(string function, int backend) => Sql.ExecuteAsync(
        connection,
        string.Create(CultureInfo.InvariantCulture, $"SET LOCAL ROLE NONE; SELECT pg_catalog.{function}({backend})"),
        default);
}
