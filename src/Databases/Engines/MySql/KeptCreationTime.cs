using System.Data.Common;
using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases;

/// <summary>
/// InnoDB encodes a database name like "orders-db". The released origin of such a database has a table's creation time
/// instead of InnoDB's numbers for the tables. In MariaDB a chmod changes that time. So one row keeps the first time
/// that was seen with those numbers. The origin then agrees with that of earlier releases, and a restore still changes
/// it.
/// </summary>
/// <param name="first">The table whose creation time is in the origin.</param>
/// <param name="second">The other table of the origin.</param>
internal sealed class KeptCreationTime(string first, string second)
{
    /// <summary>The connection's database, as MariaDB's InnoDB names it.</summary>
    public const string EncodedDatabase = "CAST(CONVERT(DATABASE() USING filename) AS binary)";

    /// <summary>The start of 2020 by TO_SECONDS. The seconds since then fit into an int.</summary>
    private const long Epoch = 63_745_056_000;

    /// <summary>The row's table, in which every release reads only other keys, and its further values.</summary>
    private readonly (string Table, string Key, string Value, string More) _row = first == "ccr_slots"
        ? ("ccr_log", "node", "position", ", ''")
        : ("ccr_message_tables", "name", "version", "");

    /// <summary>Selects the kept time, if the tables still have the numbers that they had then.</summary>
    public string Query => $"SELECT MIN({_row.Value}) + {Epoch} FROM {_row.Table} WHERE {_row.Key} = {Key}";

    /// <summary>The key has the format's version and the numbers, in at most 16 characters.</summary>
    private string Key => $"""
        CONCAT('time/1/', (SELECT MOD(SUM(table_id), 1000000000) FROM information_schema.innodb_sys_tables
            WHERE HEX(name) IN (
                HEX(CONCAT({EncodedDatabase}, '/{first}')), HEX(CONCAT({EncodedDatabase}, '/{second}')))))
        """;

    /// <summary>Returns null for a plain name, and in MySQL, whose creation times are stable.</summary>
    public static KeptCreationTime? Of(DbConnection connection, string first, string second) =>
        connection.ServerVersion.Contains("MariaDB", StringComparison.OrdinalIgnoreCase)
        && !connection.Database.All(c => char.IsAsciiLetterOrDigit(c) || c == '_')
            ? new KeptCreationTime(first, second)
            : null;

    /// <summary>Inserts the row, unless it exists. It has literal values, which a replica takes unchanged.</summary>
    public async Task WriteAsync(DbConnection connection, CancellationToken cancel)
    {
        if (await Sql.RowsAsync(
                connection, $"SELECT {Key}, ({Query}), ({MySqlStore.CreationTimeOf(first)})",
                row => (row.Text(0), row.Number(1), row.Number(2)), cancel).ConfigureAwait(false)
            is [([_, ..] key, 0, > Epoch and long time)])
        {
            await Sql.CommitAsync(
                connection,
                $"INSERT IGNORE INTO {_row.Table} VALUES ('{key}', {time - Epoch}{_row.More})", cancel)
                .ConfigureAwait(false);
        }
    }
}
