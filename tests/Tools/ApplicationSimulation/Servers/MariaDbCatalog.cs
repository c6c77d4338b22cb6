using Ccr.ApplicationSimulation.Sql;
using Ccr.Resources.Databases;

namespace Ccr.ApplicationSimulation.Servers;

/// <summary>MariaDB's views, functions and variables, for a user with all privileges. It has no binary log.</summary>
internal static class MariaDbCatalog
{
    /// <summary>The views of lock waits are denied, so only a timeout ends a deadlock between servers.</summary>
    public static string Simplify(string sql) =>
        sql.Contains("innodb_lock_waits", StringComparison.Ordinal) ? "SELECT denied()"
        : sql.Contains("Com_xa_", StringComparison.Ordinal) ? "SHOW xa"
        : sql.StartsWith("SHOW CREATE TABLE", StringComparison.Ordinal) ? "SHOW definition"
        : sql.Replace(KeptCreationTime.EncodedDatabase, "DATABASE()", StringComparison.Ordinal)
            .Replace(" ORDER BY expires_at LIMIT @limit", "", StringComparison.Ordinal);

    public static object Setting(Server server, string name) => name switch
    {
        "innodb_flush_log_at_trx_commit" or "sync_binlog" => 1L,
        "log_bin" or "read_only" or "innodb_read_only" or "rpl_semi_sync_master_enabled" => 0L,
        "rpl_semi_sync_master_wait_point" => "AFTER_COMMIT",
        "server_id" => server.SystemId,
        "version" => "10.11.0-MariaDB",
        "port" => 3306L,
        "hostname" => server.Machine,
        "datadir" => "/data",
        "report_user" => "",
        "time_zone" => "SYSTEM",
        "sql_select_limit" => long.MaxValue,
        _ => throw new NotSupportedException($"There is no variable {name}."),
    };

    public static Relation? View(Server server, string name) => name switch
    {
        "dual" => Relation.Of("none", [[null]]),
        "information_schema.schemata" => Relation.Of("schema_name", [[server.Database]]),
        "information_schema.tables" => Relation.Of(
            "table_schema table_name table_type engine table_comment create_time",
            Tables(server, one => [server.Database, one.Name, "BASE TABLE", "InnoDB", one.Comment, one.Created])),
        "information_schema.innodb_sys_tables" =>
            Relation.Of("name table_id", Tables(server, one => [$"{server.Database}/{one.Name}", one.Number])),
        "information_schema.processlist" => Relation.Of("id command state info time", server.Sessions.Select(
            one => new object?[]
            {
                (long)one.Id, one.Running is null ? "Sleep" : "Query", "", null,
                (long)(server.Clock.Now - one.LastUsed).TotalSeconds,
            })),
        "information_schema.innodb_trx" => Relation.Of(
            "trx_mysql_thread_id",
            server.Sessions.Where(one => one.HasTransaction).Select(one => new object?[] { (long)one.Id })),
        "information_schema.global_status" => Show(server, "Uptime"),
        _ => null,
    };

    /// <param name="server">The server.</param>
    /// <param name="what">The last token of SHOW or XA RECOVER.</param>
    public static Relation Show(Server server, string what) => what switch
    {
        "Uptime" => Relation.Of(
            "variable_name variable_value", [[what, Seconds(server.Clock.Now) - Seconds(server.Started)]]),
        "xa" => Relation.Of("name value", server.XaCounts.Select(
            one => new object?[] { $"Com_xa_{one.Key}", $"{one.Value}" })),
        "definition" => Relation.Of("name definition", [["t", "CREATE TABLE t (\n) ENGINE=InnoDB"]]),
        "warnings" => Relation.Of("level code message", []),
        "OFF" => Relation.Of("name value", []), // the variables that make a session read-only
        "grants" => Relation.Of("grants", [["GRANT ALL PRIVILEGES ON *.* TO ccr"]]),
        ")" => Relation.Of("name value", [["innodb_flush_log_at_trx_commit", "1"], ["read_only", "OFF"]]),
        "status" => Relation.Of("type name status", [["InnoDB", "", string.Concat(server.Storage.Prepared.Select(one =>
            $"---TRANSACTION {one.Id}, ACTIVE (PREPARED) 1 sec\n"
            + (one.Session is { } session ? $"MariaDB thread id {session.Id}, OS thread handle 1\n" : "")))]]),
        "SQL" => Relation.Of("format gtrid bqual data", server.Storage.Prepared.Select(one =>
            one.Name!.Split('\'') is [_, string gtrid, _, string bqual, string format]
                ? new object?[] { long.Parse(format[1..]), (long)gtrid.Length, (long)bqual.Length, one.Name }
                : [])),
        _ => throw new NotSupportedException($"{what} cannot be shown."),
    };

    public static object? Call(MariaDbSession session, string name, object?[] a) => name switch
    {
        "utc_timestamp" => session.Server.Clock.Now,
        "unix_timestamp" => Seconds(session.Server.Clock.Now),
        "database" => session.Server.Database,
        "connection_id" => (long)session.Id,
        "row_count" => session.RowCount,
        "last_insert_id" => session.LastSerial,
        "transaction_number" => session.TransactionNumber,
        "is_used_lock" => (long?)HolderOf(session.Server, a[0])?.Id,
        "get_lock" => HolderOf(session.Server, a[0]) is { } holder
            ? holder == session
            : session.NamedLocks.Add(Values.Text(a[0])!),
        "release_lock" => session.NamedLocks.Remove(Values.Text(a[0])!),
        "current_user" => "ccr",
        "denied" => throw session.Error(ErrorCode.Denied),
        _ => Functions.Call(name, a),
    };

    private static long Seconds(DateTime time) => (long)(time - DateTime.UnixEpoch).TotalSeconds;

    private static Session? HolderOf(Server server, object? name) =>
        server.Sessions.Find(one => ((MariaDbSession)one).NamedLocks.Contains(Values.Text(name)!));

    private static IEnumerable<object?[]> Tables(Server server, Func<Table, object?[]> describe) =>
        server.Storage.Tables.Values.Where(table => table.Name != Storage.Locks).Select(describe);
}
