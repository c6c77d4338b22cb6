using System.Buffers.Binary;
using System.Data.Common;
using System.Globalization;
using System.Text;
using Ccr.Protocol.Names;
using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases;

/// <summary>
/// A second proof that a MariaDB decision table is not a restored one (ADR 0031). The origin has the table's creation
/// time, which a chmod of its file changes. InnoDB's number for the table survives that, but not the restore of a dump.
/// Each identity for transactions without the log stores that number in one row, so an older backup has no proof. The
/// key has 48 bits of a hash of the format's version, and 48 bits of the identity.
/// </summary>
internal sealed class TableNumberProof(StandaloneSql sql, ulong logHash)
{
    private static readonly ulong Prefix = StableHash.Of64("table-number/1"u8) << 16;

    private Guid Key
    {
        get
        {
            Span<byte> key = stackalloc byte[16];
            BinaryPrimitives.WriteUInt64BigEndian(key, Prefix);
            BinaryPrimitives.WriteUInt64BigEndian(key[6..], logHash << 16);
            return new Guid(key, bigEndian: true);
        }
    }

    /// <summary>A condition that selects the proof's row.</summary>
    public string Row => $"action = '{Key}'";

    /// <summary>
    /// Returns the statement that stores the proof. Null on other servers than MariaDB, and without the privilege
    /// PROCESS.
    /// </summary>
    public async Task<string?> InsertOfAsync(DbConnection connection, ServerOrigin origin, CancellationToken cancel) =>
        await ValueAsync(connection, origin, cancel).ConfigureAwait(false) is { } value
            ? string.Format(CultureInfo.InvariantCulture, sql.Insert, Key, value)
            : null;

    /// <summary>True if the table still has the number that it had under this origin.</summary>
    public async Task<bool> HoldsAsync(DbConnection connection, ServerOrigin origin, CancellationToken cancel) =>
        await ValueAsync(connection, origin, cancel).ConfigureAwait(false) is { } value
        && await Sql.RowsAsync(
            connection, $"SELECT {sql.Value} FROM {sql.Table} WHERE {Row} LIMIT 1", row => row.Number(0), cancel)
            .ConfigureAwait(false) is [long stored] && stored == value;

    private async Task<long?> ValueAsync(DbConnection connection, ServerOrigin origin, CancellationToken cancel)
    {
        try
        {
            return sql.TableNumber is { } query
                && connection.ServerVersion.Contains("MariaDB", StringComparison.OrdinalIgnoreCase)
                && await MySqlFacts.Query.ReadAsync(connection, $"({query})", cancel).ConfigureAwait(false)
                    is ({ } facts, [_, ..] number)
                ? (long)StableHash.Of64(Encoding.UTF8.GetBytes($"{origin.Identity}/{facts.IdentityOfTables(number)}"))
                    : null;
        }
        catch (DbException e) when (XaDialect.IsAnswer(e, connection) && !e.IsTransient)
        {
            return null;
        }
    }
}
