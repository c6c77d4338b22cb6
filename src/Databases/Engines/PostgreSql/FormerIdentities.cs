using System.Buffers.Binary;
using System.Data;
using System.Data.Common;
using System.Text;
using Ccr.Common.Utilities;
using Ccr.Protocol.Names;

namespace Ccr.Resources.Xa;

/// <summary>
/// The numbers that branch names have used for a deciding PostgreSQL database. pg_upgrade, a dump and restore, and
/// logical replication give the database another number. So each number is recorded as a row of
/// <see cref="DecisionTable"/>, which moves with the decisions. The row's key has 32 bits of a hash of the format's
/// version and the database's name, 32 bits of a slot's log, and the number. A slot of a shared store has its own row,
/// which is deleted when the slot is free. All other logs share a row with 0 for the log, which is never deleted.
/// </summary>
internal static class FormerIdentities
{
    /// <summary>Returns true if the table exists, and the role may read it.</summary>
    public const string MayRead = """
        SELECT has_schema_privilege(n.oid, 'USAGE') AND has_table_privilege(c.oid, 'SELECT')
        FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
        WHERE n.nspname = 'ccr' AND c.relname = 'decisions'
        """;

    /// <summary>Records a number. Call it before a branch name uses the number.</summary>
    public static Task RecordAsync(DbConnection connection, string database, LogIdentity? slot, ulong number) =>
        Sql.CommitAsync(
            connection,
            "INSERT INTO ccr.decisions (action, committed, forced) "
            + $"SELECT '{KeyOf(database, PartOf(slot), number)}', false, 'identity' "
            + $"WHERE ({PostgreSqlStandbys.Forced}) IS NOT NULL ON CONFLICT (action) DO NOTHING",
            CancellationToken.None);

    public static async Task<IReadOnlyList<ulong>> ReadAsync(
        DbConnection connection, string database, CancellationToken cancel) =>
        await Sql.ScalarAsync(connection, MayRead, cancel).ConfigureAwait(false) is not true ? [] : await Sql.RowsAsync(
            connection,
            $"SELECT action FROM ccr.decisions WHERE {Rows(database, 0, uint.MaxValue)}",
            static row => BinaryPrimitives.ReadUInt64BigEndian(row.GetGuid(0).ToByteArray(bigEndian: true).AsSpan(8)),
            cancel).ConfigureAwait(false);

    /// <summary>
    /// Deletes the rows of a free slot that has no prepared branch. <paramref name="isFree"/> is called before the
    /// commit. A new owner that has already found the rows has taken the slot by then. A later owner waits for the
    /// commit, and writes its row again.
    /// </summary>
    public static async Task DeleteAsync(
        DbConnection connection, string database, LogIdentity slot, Func<bool> isFree, CancellationToken cancel)
    {
        DbTransaction transaction =
            await connection.BeginTransactionAsync(IsolationLevel.ReadCommitted, cancel).ConfigureAwait(false);
        await using (transaction.ConfigureAwait(false))
        {
            string delete = $"DELETE FROM ccr.decisions WHERE {Rows(database, PartOf(slot), PartOf(slot))}";
            await Sql.ExecuteAsync(connection, DecisionTable.BeginOwn, cancel).ConfigureAwait(false);
            int deleted = await Sql.ExecuteAsync(connection, delete, cancel).ConfigureAwait(false);
            await SocketThread.LeaveAsync();
            if (deleted > 0 && isFree())
            {
                await Sql.CommitAsync(connection, "COMMIT", cancel).ConfigureAwait(false);
            }
        }
    }

    private static uint PartOf(LogIdentity? slot) => slot is { } log ? Math.Max(1, unchecked((uint)log.Value)) : 0;

    private static string Rows(string database, uint first, uint last) =>
        $"action BETWEEN '{KeyOf(database, first, 0)}' AND '{KeyOf(database, last, ulong.MaxValue)}' "
        + "AND forced = 'identity'";

    private static Guid KeyOf(string database, uint slot, ulong number)
    {
        Span<byte> key = stackalloc byte[16];
        BinaryPrimitives.WriteUInt64BigEndian(key, StableHash.Of64(Encoding.UTF8.GetBytes($"identity/1/{database}")));
        BinaryPrimitives.WriteUInt32BigEndian(key[4..], slot);
        BinaryPrimitives.WriteUInt64BigEndian(key[8..], number);
        return new Guid(key, bigEndian: true);
    }
}
