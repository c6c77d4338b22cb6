using Ccr.ApplicationSimulation.Sql;
using Ccr.Resources.Databases;
using Ccr.Resources.Xa;

namespace Ccr.ApplicationSimulation.Servers;

/// <summary>PostgreSQL's views, functions and default settings, for a superuser.</summary>
internal static class PostgreSqlCatalog
{
    private const long DatabaseId = 16_000, SchemaId = 16_001, PublicId = 2_200, RoleId = 10;

    private const string Look = "system_id, started, timeline, flushed, replayed, standbys, names, waits, epoch, who";

    private const string DeleteAllExpired =
        "WITH gone AS (DELETE FROM ccr.inbox WHERE expires_at < now() RETURNING 1) SELECT count(*) FROM gone";

    private static readonly string ServerState = new PostgreSqlStore().ServerState;
    private static readonly string DeleteExpired = new PostgreSqlMessages().DeleteExpired;

    public static string Simplify(string sql) => PostgreSqlLocks.Simplify(sql)
        ?? ModelStandbys.Simplify(sql).Replace(ServerState, "server_state()", StringComparison.Ordinal)
            .Replace(PostgreSqlDialect.LookQuery, $"SELECT {Look} FROM server_look", StringComparison.Ordinal)
            .Replace(PostgreSqlDialect.WritesEnd, "writes_end()", StringComparison.Ordinal)
            .Replace(OidReservation.Query, "SELECT lo_create(0)", StringComparison.Ordinal)
            .Replace("',' ORDER BY pid", "','", StringComparison.Ordinal)
            .Replace(RewrittenTables.ReadBefore, "SELECT ''", StringComparison.Ordinal)
            .Replace(RewrittenTables.MayHaveChanged, PostgreSqlLocks.Rewritten, StringComparison.Ordinal)
            .Replace(CcrSchema.HiddenQuery, "SELECT 'shop', 't'", StringComparison.Ordinal)
            .Replace(DeleteExpired, DeleteAllExpired, StringComparison.Ordinal)
            .Replace("pg_stat_get_activity(NULL) WHERE", "pg_stat_activity WHERE", StringComparison.Ordinal)
            .Replace("USING (pid)", "", StringComparison.Ordinal);

    public static string Setting(Server server, string name) => name switch
    {
        "synchronous_standby_names" => server.HasStandby ? "standby" : "",
        "synchronous_commit" or "fsync" or "full_page_writes" or "track_activities" or "is_superuser" => "on",
        "transaction_isolation" or "default_transaction_isolation" => "read committed",
        "transaction_read_only" => "off",
        "client_min_messages" => "notice",
        "server_version_num" => "150000",
        "max_prepared_transactions" => "100",
        "server_encoding" => "UTF8",
        "ccr.volume" or "role" => "",
        "port" => $"{server.Port}",
        "lock_timeout" or "statement_timeout" or "idle_in_transaction_session_timeout" => "0",
        _ => throw new NotSupportedException($"There is no setting {name}."),
    };

    public static Relation? View(Server server, string name) => name switch
    {
        "pg_control_system" => Relation.Of("system_identifier", [[server.SystemId]]),
        "pg_database" => Relation.Of("oid datname", [[DatabaseId, server.Database]]),
        "pg_namespace" => Relation.Of(
            "oid nspname", HasSchema(server) ? [[SchemaId, "ccr"], [PublicId, "public"]] : [[PublicId, "public"]]),
        "pg_class" => Relation.Of("oid relname relnamespace relkind tableoid", Tables(server, table =>
            [table.Number, table.Name.Split('.')[^1], IsOfCcr(table) ? SchemaId : PublicId, "r", 0L])),
        "pg_index" => Relation.Of("indrelid indisunique", Tables(server, table => [table.Number, true])),
        "information_schema.tables" => Relation.Of("table_schema table_name", Tables(server, table =>
            [IsOfCcr(table) ? "ccr" : "public", table.Name.Split('.')[^1]])),
        "pg_prepared_xacts" => Relation.Of("gid transaction owner database prepared", server.Storage.Prepared.Select(
            one => new object?[] { one.Name, one.Id, "ccr", server.Database, one.PreparedAt })),
        "pg_stat_activity" => Relation.Of(
            "pid datid datname application_name backend_start xact_start state state_change query wait_event "
            + "backend_xmin usesysid backend_type",
            server.Sessions.Select(Activity)),
        "server_look" => Relation.Of(Look.Replace(",", "", StringComparison.Ordinal), [LookAt(server)]),
        "wal_senders" => ModelStandbys.WalSenders(server),
        "advisory_keys" => PostgreSqlLocks.Keys(server),
        "pg_settings" => Relation.Of("name setting", [["data_directory", "/data"]]),
        "pg_publication" or "pg_depend" or "pg_locks" or "pg_replication_slots" or "pg_stat_replication"
            or "pg_foreign_table" => Relation.Of("none"),
        _ => null,
    };

    public static object? Call(PostgreSqlSession session, string name, object?[] a)
    {
        Server server = session.Server;
        return name switch
        {
            "clock_timestamp" or "statement_timestamp" or "now" => server.Clock.Now,
            "current_database" => server.Database,
            "current_setting" => session.Setting(Values.Text(a[0])!),
            "set_config" => session.Set(Values.Text(a[0])!, Values.Text(a[1]), Values.IsTrue(a[2])),
            "inet_server_addr" => server.Machine,
            "pg_backend_pid" => session.Id,
            "pg_postmaster_start_time" => server.Started,
            "pg_stat_get_bgwriter_stat_reset_time" => server.Recovered,
            "pg_walfile_name" => $"{server.Timeline:X8}0000000000000001",
            "pg_current_xact_id_if_assigned" => session.Transaction.Id is > 0 and long id ? id : null,
            "pg_snapshot_xmax" => server.Storage.NextId,
            "pg_xact_status" => StatusOf(server, Values.Number(a[0])),
            "pg_advisory_xact_lock" =>
                session.Transaction.Lock(server.Storage.Tables[Storage.Locks].RowOf(string.Join(',', a))),
            "pg_terminate_backend" => Terminate(server.Sessions.Find(one => one.Id == Values.Number(a[0]))),
            "to_regclass" => server.Storage.Tables.GetValueOrDefault(Values.Text(a[0])!)?.Number,
            "to_regnamespace" => HasSchema(server) ? SchemaId : null,
            "has_schema_privilege" or "has_table_privilege" or "has_database_privilege" => a[0] is null ? null : true,
            "pg_is_in_recovery" or "has_function_privilege" => false,
            "pg_current_snapshot" => EndedTransactions(server),
            "pg_stat_get_db_sessions" => server.SessionsOpened,
            "pg_stat_clear_snapshot" or "pg_current_wal_insert_lsn" or "pg_current_wal_lsn" or "obj_description" =>
                null,
            "age" or "pg_advisory_xact_lock_shared" => 0L,
            "server_state" => $"{server.Started.Ticks}/{Values.Text(WaitsForAll(server))}/f/"
                + $"{Values.Text(StandbyNames(server).Length > 0)}/{StandbyNames(server)}",
            "senders" or "server_timeline" or "standby_positions" => ModelStandbys.Call(server, name),
            "pg_sleep" => session.Pause(TimeSpan.FromSeconds(Convert.ToDouble(a[0]))),
            "writes_end" => WritesEnd(session),
            "lo_create" => throw session.Error(ErrorCode.Denied),
            "lock_keys" => PostgreSqlLocks.LockKeys(session, Values.Text(a[0])!),
            "pg_cancel_backend" => PostgreSqlLocks.Cancel(server.Sessions.Find(one => one.Id == Values.Number(a[0]))),
            _ => Functions.Call(name, a),
        };
    }

    private static bool WaitsForAll(Server server) => server is { HasStandby: true, HasSecondStandby: false };

    private static string StandbyNames(Server server) =>
        string.Join(',', Enumerable.Repeat("walreceiver@", server.Standbys));

    private static object?[] LookAt(Server server) =>
    [
        $"{server.SystemId}", server.Started, $"{server.Timeline:X8}", server.Replicated, server.Replayed,
        (long)server.Standbys, server.HasStandby, WaitsForAll(server),
        $"{server.Started.Ticks}", StandbyNames(server),
    ];

    /// <summary>The model writes an open transaction's WAL only when it is asked for its end.</summary>
    private static string? WritesEnd(PostgreSqlSession session)
    {
        (Storage storage, long id) = (session.Server.Storage, session.Transaction.Id);
        storage.LoggedId = Math.Max(storage.LoggedId, id);
        return id == 0 ? null : $"{++storage.Position}";
    }

    private static bool IsOfCcr(Table table) => table.Name.StartsWith("ccr.", StringComparison.Ordinal);

    private static bool HasSchema(Server server) => server.Storage.Tables.Values.Any(IsOfCcr);

    private static IEnumerable<object?[]> Tables(Server server, Func<Table, object?[]> describe) =>
        server.Storage.Tables.Values.Where(table => table.Name != Storage.Locks).Select(describe);

    private static object?[] Activity(Session one) =>
    [
        one.Id, DatabaseId, one.Server.Database, one.Application, one.Connected,
        one.HasTransaction || one.Running is not null ? one.LastUsed : null,
        one.Running is not null ? "active" : one.HasTransaction ? "idle in transaction" : "idle",
        one.LastUsed, "", one.WaitsForStandby ? "SyncRep" : null, null, RoleId, "client backend",
    ];

    /// <summary>Like the text of a snapshot, it changes whenever a transaction ends that has an ID.</summary>
    private static long EndedTransactions(Server server) => server.Storage.NextId - server.Storage.Prepared
        .Concat(server.Sessions.Where(one => one.HasTransaction).Select(one => one.Transaction))
        .Select(one => one.Id).Where(id => id > 0).Distinct().Count();

    private static bool Terminate(Session? session)
    {
        session?.Terminate();
        return session is not null;
    }

    private static string StatusOf(Server server, long id) =>
        id >= server.Storage.NextId ? throw new ServerException("22023: transaction ID is in the future", "22023")
        : server.Storage.CommittedIds.Contains(id) ? "committed"
        : server.Storage.Prepared.Exists(one => one.Id == id)
            || server.Sessions.Exists(one => one.HasTransaction && one.Transaction.Id == id) ? "in progress"
        : "aborted";
}
