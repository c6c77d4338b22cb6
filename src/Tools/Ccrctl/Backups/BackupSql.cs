using System.Data.Common;
using System.Globalization;
using Ccr.Resources.Databases;
using Ccr.Resources.Xa;

namespace Ccr.Ccrctl.Backups;

/// <summary>The queries of a backup, and those that recognize it after its restore. All are PostgreSQL's.</summary>
internal static class BackupSql
{
    public const string Slots = "ccr.slots", Decisions = "ccr.decisions", Outbox = "ccr.outbox";
    public const string Jobs = "ccr.outbox_jobs";

    private const string Identity = """
        SELECT datname::text, system_identifier::text,
            concat(d.oid, '/', (SELECT min(oid) FROM pg_catalog.pg_class WHERE oid >= 16384 AND relkind = 'r'))
        FROM pg_catalog.pg_control_system(), pg_catalog.pg_database d WHERE datname = current_database()
        """;

    /// <summary>Tells a database from an empty one, and from most others.</summary>
    private const string Tables = """
        SELECT concat('tables ', count(*), '/', coalesce(sum(length(relname)), 0))
        FROM pg_catalog.pg_class c JOIN pg_catalog.pg_namespace n ON n.oid = relnamespace
        WHERE relkind IN ('r', 'p') AND relpersistence <> 't' AND nspname NOT IN ('pg_catalog', 'information_schema')
            AND NOT EXISTS (SELECT FROM pg_catalog.pg_depend WHERE classid = c.tableoid AND objid = c.oid
                AND deptype = 'e')
        """;

    /// <summary>Neither value can change during a pause, so a snapshot and a restore point agree on them.</summary>
    private static readonly Dictionary<string, string> Summaries = new()
    {
        [Slots] = $"SELECT concat('log ', coalesce(sum(position), 0)) FROM {Slots}",
        [Decisions] = "SELECT concat('decisions ', count(*), ' ', "
            + $"to_char(max(at) AT TIME ZONE 'UTC', 'YYYYMMDDHH24MISSUS')) FROM {Decisions}",
    };

    public static Task<string[]> ExistingAsync(DbConnection connection, params string[] tables) =>
        new PostgreSqlSnapshots().ExistingAsync(connection, tables);

    /// <summary>The database as the connection sees it, without a dump or a restore point.</summary>
    public static async Task<BackedUpDatabase> DescribeAsync(
        DbConnection connection, string name, CancellationToken cancel)
    {
        List<string> contents = [$"{await Sql.ScalarAsync(connection, Tables, cancel)}"];
        foreach (string table in await ExistingAsync(connection, Slots, Decisions))
        {
            contents.Add($"{await Sql.ScalarAsync(connection, Summaries[table], cancel)}".TrimEnd());
        }

        return (await Sql.RowsAsync(
            connection, Identity,
            row => new BackedUpDatabase(
                name, row.Text(0), null, row.Text(1), 0, null, row.Text(2), string.Join(", ", contents)),
            cancel))[0];
    }

    /// <summary>Returns the GRANT that the role needs to execute the functions, or null.</summary>
    public static async Task<string?> MissingGrantAsync(
        DbConnection connection, string[] functions, CancellationToken cancel) =>
        await Sql.ScalarAsync(
            connection,
            "SELECT 'GRANT EXECUTE ON FUNCTION ' || string_agg(f, ', ') || ' TO ' || quote_ident(current_user) || ';' "
            + $"FROM unnest(ARRAY['{string.Join("', '", functions)}']) f "
            + "WHERE NOT has_function_privilege(f, 'EXECUTE')",
            cancel) as string;

    /// <summary>The name of a WAL file begins with its timeline.</summary>
    public static long TimelineOf(string walFile) =>
        long.Parse(walFile.AsSpan(0, 8), NumberStyles.HexNumber, CultureInfo.InvariantCulture);

    /// <summary>
    /// True if the server's recovery has ended at the restore point. PostgreSQL writes the place and the reason to the
    /// history file of the new timeline.
    /// </summary>
    public static async Task<bool> HasStoppedAtAsync(
        DbConnection connection, BackedUpDatabase database, string point, CancellationToken cancel)
    {
        const string History = """
            SELECT pg_catalog.pg_read_file(
                'pg_wal/' || left(pg_walfile_name(pg_current_wal_insert_lsn()), 8) || '.history', 0, 10000000, true)
            """;
        return $"{await Sql.ScalarAsync(connection, History, cancel)}".Split('\n').Any(line =>
            line.Split('\t', '"') is [string timeline, string position, "at restore point ", string name, ..]
            && timeline == $"{database.Timeline}" && NumberOf(position) == NumberOf(database.WalPosition ?? "")
            && name == point);
    }

    /// <summary>Versions differ in the leading zeros of a WAL position.</summary>
    private static string NumberOf(string position) =>
        string.Join('/', position.Split('/').Select(half => half.TrimStart('0')));
}
