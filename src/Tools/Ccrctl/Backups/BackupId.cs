using System.Data;
using System.Data.Common;
using System.Security.Cryptography;
using Ccr.Resources.Xa;

namespace Ccr.Ccrctl.Backups;

/// <summary>
/// A random ID that a database has only around the snapshot of one backup. A restored dump with this ID is therefore
/// from that backup (ADR 0039). The ID is a row of the decision table, or else the name of an empty schema. A new table
/// would stop logical replication, and other roles could not dump it. Both forms belong to the manifest's format 2.
/// </summary>
internal static class BackupId
{
    /// <summary>No log has the hash 0, so no cleanup reaches this row.</summary>
    private const string Key = "00000000-0000-0000-0000-6261636b7570", Prefix = "ccr_backup_";

    private const string Row = $"{BackupSql.Decisions} WHERE action = '{Key}'";

    private const string Schemas = $"pg_catalog.pg_namespace WHERE nspname ~ '^{Prefix}[0-9a-f]+$'";

    private const string OwnSchemas = $"{Schemas} AND pg_has_role(nspowner, 'USAGE')";

    private const string IdOfSchema = $"replace(nspname, '{Prefix}', '')";

    /// <summary>A dump needs the ID to be visible, and not durable. So it waits for no standby.</summary>
    private const string Begin = "BEGIN ISOLATION LEVEL READ COMMITTED READ WRITE; "
        + "SET LOCAL synchronous_commit = off; SET LOCAL lock_timeout = '5s'";

    /// <summary>The catalog is asked first, so that the server's log shows no denied statement.</summary>
    private const string Rights = """
        SELECT CASE WHEN EXISTS (
            SELECT FROM pg_catalog.pg_class c JOIN pg_catalog.pg_namespace n ON n.oid = relnamespace
            WHERE nspname = 'ccr' AND relname = 'decisions' AND has_schema_privilege(n.oid, 'USAGE')
                AND has_table_privilege(c.oid, 'SELECT') AND has_table_privilege(c.oid, 'INSERT')
                AND has_table_privilege(c.oid, 'DELETE')) THEN 'row'
            WHEN has_database_privilege(current_database(), 'CREATE') THEN 'schema' END
        """;

    public static string New() => RandomNumberGenerator.GetHexString(32, lowercase: true);

    public static async Task<bool> IsInAsync(DbConnection connection, string id, CancellationToken cancel)
    {
        bool hasDecisions = await BackupSql.ExistingAsync(connection, BackupSql.Decisions) is not [];
        return (await Sql.RowsAsync(
            connection, $"SELECT {IdOfSchema} FROM {Schemas}" + (hasDecisions ? $"; SELECT forced FROM {Row}" : ""),
            row => row.Text(0), cancel)).Contains(id);
    }

    /// <summary>
    /// Replaces the database's ID. Returns an expression whose value is this ID until another backup writes its own.
    /// Returns null if the role cannot replace the ID.
    /// </summary>
    public static async Task<string?> TryWriteAsync(DbConnection connection, string id, CancellationToken cancel)
    {
        switch (await Sql.ScalarAsync(connection, Rights, cancel))
        {
            case "row":
                string replace = $"DELETE FROM {Row}; INSERT INTO {BackupSql.Decisions} (action, committed, forced) "
                    + $"VALUES ('{Key}', false, '{id}') ON CONFLICT DO NOTHING";
                return await TryAsync(connection, replace, cancel) ? $"(SELECT forced FROM {Row})" : null;
            case "schema":
                string drop = string.Concat(await Sql.RowsAsync(
                    connection, $"SELECT nspname::text FROM {OwnSchemas}",
                    row => $"DROP SCHEMA IF EXISTS {row.Text(0)}; ", cancel));
                return await TryAsync(connection, $"{drop}CREATE SCHEMA {Prefix}{id}", cancel)
                    ? $"(SELECT string_agg({IdOfSchema}, ' ') FROM {OwnSchemas})"
                    : null;
            default:
                return null;
        }
    }

    /// <summary>Removes this ID where the role may, so that no later dump has it.</summary>
    public static async Task<bool> TryRemoveAsync(DbConnection connection, string id, CancellationToken cancel)
    {
        bool isRow = await Sql.ScalarAsync(connection, Rights, cancel) is "row";
        return id.All(char.IsAsciiHexDigit) && await TryAsync(
            connection,
            $"DROP SCHEMA IF EXISTS {Prefix}{id}" + (isRow ? $"; DELETE FROM {Row} AND forced = '{id}'" : ""),
            cancel);
    }

    private static async Task<bool> TryAsync(DbConnection connection, string statements, CancellationToken cancel)
    {
        try
        {
            await Sql.ExecuteAsync(connection, $"{Begin}; {statements}; COMMIT", cancel);
            return true;
        }
        catch (DbException) when (connection.State == ConnectionState.Open)
        {
            await Sql.ExecuteAsync(connection, "ROLLBACK", cancel);
            return false;
        }
    }
}
