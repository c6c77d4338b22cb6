using System.Buffers.Binary;
using System.Globalization;
using System.Text;
using Ccr.Protocol.Names;
using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases;

/// <summary>
/// The databases in which an identity for transactions without the log may have branches that one database decides.
/// </summary>
/// <param name="LogHash">The identity's hash, which is the prefix of the keys of its decisions.</param>
/// <param name="Places">
/// The databases. Null if the list's first rows are missing, because the list then proves nothing.
/// </param>
/// <param name="IsExpired">True if the identity is no longer in use.</param>
internal sealed record DatabaseList(ulong LogHash, ServerOrigin[]? Places, bool IsExpired);

/// <summary>
/// Stores each <see cref="DatabaseList"/> in the decider's decision table, with a row for each database. A key has 48
/// bits of a hash of the format's version, the application and the decider's origin, 48 bits of the identity, and the
/// row's position in its list. A failover can lose the last rows of a list, so the lists of another origin are not
/// found.
/// </summary>
internal sealed class DatabaseLists(StandaloneDecisions decider, NodeName application, ServerOrigin origin)
{
    private const int RowsMax = 10_000;

    private readonly StandaloneSql _sql = decider.Database.Kind.Standalone!;
    private readonly ulong _prefix =
        StableHash.Of64(Encoding.UTF8.GetBytes($"databases/1/{origin.Identity}/{application}")) << 16;

    /// <summary>Adds a database to a list, and returns when the row is durable. The call is idempotent.</summary>
    public Task AddAsync(ulong logHash, int position, ServerOrigin place, CancellationToken cancel) =>
        decider.WriteAsync(
            string.Format(CultureInfo.InvariantCulture, _sql.Insert, KeyOf(logHash, (uint)position), (long)place.Bits),
            cancel);

    /// <summary>
    /// Reads the list of one identity, or the lists of all identities if <paramref name="logHash"/> is null.
    /// </summary>
    public async Task<DatabaseList[]> ReadAsync(ulong? logHash, CancellationToken cancel)
    {
        List<(ulong LogHash, uint Position, ServerOrigin Place, bool IsExpired)> rows = await decider.Database.UseAsync(
            connection => Sql.RowsAsync(
                connection,
                $"SELECT concat(action, ''), {_sql.Value}, CASE WHEN {_sql.IsExpired} THEN 1 ELSE 0 END "
                + $"FROM {_sql.Table} WHERE action BETWEEN '{KeyOf(logHash ?? 0, 0)}' "
                + $"AND '{KeyOf(logHash ?? (ulong.MaxValue >> 16), uint.MaxValue)}' "
                    + $"ORDER BY action LIMIT {RowsMax}",
                row =>
                {
                    byte[] key = Guid.Parse(row.Text(0)).ToByteArray(bigEndian: true);
                    return (
                        BinaryPrimitives.ReadUInt64BigEndian(key.AsSpan(6)) >> 16,
                        BinaryPrimitives.ReadUInt32BigEndian(key.AsSpan(12)),
                        new ServerOrigin((ulong)row.Number(1)), row.Number(2) != 0);
                },
                cancel),
            cancel).ConfigureAwait(false);
        return
        [
            .. rows.GroupBy(row => row.LogHash).SkipLast(rows.Count == RowsMax ? 1 : 0).Select(
                list => new DatabaseList(
                    list.Key,
                    list.Last().Position == list.Count() - 1 ? [.. list.Select(row => row.Place)] : null,
                    list.All(row => row.IsExpired))),
        ];
    }

    /// <summary>Deletes the rows that were read, unless a commit decision still needs them.</summary>
    public async Task DeleteIfUnusedAsync(DatabaseList list, CancellationToken cancel)
    {
        DecisionRows rows = decider.Database.Kind.Rows!;
        if (!await decider.Database.UseAsync(c => rows.HasCommitsAsync(c, list.LogHash, "", cancel), cancel)
            .ConfigureAwait(false))
        {
            await decider.WriteAsync(
                $"DELETE FROM {_sql.Table} WHERE action BETWEEN '{KeyOf(list.LogHash, 0)}' "
                + $"AND '{KeyOf(list.LogHash, (uint)list.Places!.Length - 1)}' "
                + $"OR {new TableNumberProof(_sql, list.LogHash).Row}", cancel).ConfigureAwait(false);
        }
    }

    private Guid KeyOf(ulong logHash, uint position)
    {
        Span<byte> key = stackalloc byte[16];
        BinaryPrimitives.WriteUInt64BigEndian(key, _prefix);
        BinaryPrimitives.WriteUInt64BigEndian(key[6..], logHash << 16);
        BinaryPrimitives.WriteUInt32BigEndian(key[12..], position);
        return new Guid(key, bigEndian: true);
    }
}
