using System.Data.Common;
using Ccr.Protocol;
using Ccr.Protocol.Names;
using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases;

/// <summary>
/// The store in MySQL and MariaDB. All statements of a transaction are sent as one text, so the server does not wait
/// for the client while it holds a lock on a slot. Sessions are tagged with named locks.
/// </summary>
internal sealed class MySqlStore : StoreSql
{
    public const string Tables = """
        CREATE TABLE IF NOT EXISTS ccr_slots (
            node varchar(24) PRIMARY KEY, application varchar(24) NOT NULL, format int NOT NULL,
            log_id char(32) NOT NULL, epoch bigint NOT NULL, mark bigint NOT NULL, position bigint NOT NULL,
            first_position bigint NOT NULL, beat bigint NOT NULL, status varchar(16) NOT NULL,
            origin varchar(64) NOT NULL, owner varchar(16) NOT NULL, direct int NOT NULL,
            resources mediumtext NOT NULL, takeovers text NOT NULL, state mediumtext NOT NULL)
        ENGINE = InnoDB CHARACTER SET ascii COLLATE ascii_bin;
        CREATE TABLE IF NOT EXISTS ccr_log (
            node varchar(24), position bigint, batch longblob NOT NULL, PRIMARY KEY (node, position))
        ENGINE = InnoDB CHARACTER SET ascii COLLATE ascii_bin
        """;

    private const int NoDatabaseRight = 1044, NoDatabase = 1046, NoTableRight = 1142, NoServerRight = 1227;
    private const int UnknownDatabase = 1049, ReadOnly = 1792;

    private const string Surroundings = $"""
        SELECT 1 - EXISTS (SELECT 1 FROM information_schema.tables
                WHERE table_schema = DATABASE() AND table_type = 'BASE TABLE'),
            IF(@@innodb_flush_log_at_trx_commit IN (1, 3)
                AND (NOT @@log_bin OR {ServerSettings.SyncsLog} = 1), 1, 0),
            IF(DATABASE() IS NULL, 0, 1) LIMIT 1
        """;

    private const string Engines = """
        SELECT engine FROM information_schema.tables
        WHERE table_schema = DATABASE() AND table_name IN ('ccr_slots', 'ccr_log')
        """;

    /// <summary>Some statements of the store have no key in their condition, which sql_safe_updates rejects.</summary>
    private const string UseAllRights = """
        SET SESSION sql_safe_updates = 0;
        INSERT INTO ccr_slots SELECT * FROM ccr_slots WHERE 0; UPDATE ccr_slots SET beat = beat WHERE 0;
        INSERT INTO ccr_log SELECT * FROM ccr_log WHERE 0; UPDATE ccr_log SET batch = batch WHERE 0;
        DELETE FROM ccr_log WHERE 0
        """;

    public override string Slots => "ccr_slots";

    public override string Log => "ccr_log";

    public override string UnlessPresent => "ON DUPLICATE KEY UPDATE node = node";

    public override string ShortLockWaits => "SET SESSION lock_wait_timeout = 2";

    public override string BeginSnapshot =>
        "SET TRANSACTION ISOLATION LEVEL REPEATABLE READ; START TRANSACTION READ ONLY";

    public override string HasSession =>
        "COALESCE(IS_USED_LOCK(CONCAT('ccr1/', owner, '/beat')), IS_USED_LOCK(CONCAT('ccr1/', owner, '/log')), 0) > 0";

    public override FactsQuery Facts => MySqlFacts.Query;

    public override async Task<StoreSession> OpenAsync(
        DbConnection connection, string tag, bool isHeartbeat, CancellationToken cancel)
    {
        // MariaDB's max_statement_time would end the wait for a semi-synchronous replica, and report success.
        bool isMariaDb = connection.ServerVersion.Contains("MariaDB", StringComparison.OrdinalIgnoreCase);
        await Sql.ExecuteAsync(
            connection,
            $"SET SESSION innodb_lock_wait_timeout = 2{(isMariaDb ? ", max_statement_time = 0" : "")}; "
            + MySqlDialect.Tagging(tag), cancel).ConfigureAwait(false);

        // An earlier session of this process may still hold the presence lock. When that session ends, the process must
        // not look dead.
        string presence = $"'ccr1/{tag}/{(isHeartbeat ? "beat" : "log")}'";
        if (await Sql.RowsAsync(connection, $"SELECT IS_USED_LOCK({presence})", r => r.Number(0), cancel)
            .ConfigureAwait(false) is [> 0 and long earlier] && isHeartbeat)
        {
            await MySqlDialect.Instance.EndBackendAsync(connection, (int)earlier, cancel).ConfigureAwait(false);
        }

        await Sql.ExecuteAsync(connection, $"DO GET_LOCK({presence}, {(isHeartbeat ? 1 : 0)})", cancel)
            .ConfigureAwait(false);
        await CreateAsync(connection, cancel).ConfigureAwait(false);
        string origin = await OriginQueryAsync(connection, Slots, Log, cancel).ConfigureAwait(false);
        await ExecuteOrDenyAsync(connection, origin, cancel).ConfigureAwait(false);
        await KeepOriginAsync(connection, Slots, Log, cancel).ConfigureAwait(false);
        return new StoreSession(IsDirect: true, origin);
    }

    /// <summary>
    /// Builds the query for the store's origin, which a restore (new table numbers) or a replica (another server_id)
    /// changes.
    /// </summary>
    public override Task<string> OriginQueryAsync(
        DbConnection connection, string first, string second, CancellationToken cancel)
    {
        bool isMariaDb = connection.ServerVersion.Contains("MariaDB", StringComparison.OrdinalIgnoreCase);
        string kept = KeptCreationTime.Of(connection, first, second) is { } time ? $"({time.Query}), " : "";
        return Task.FromResult(Facts.With($"""
            COALESCE(
                (SELECT SUM(table_id) FROM information_schema.innodb_{(isMariaDb ? "sys_" : "")}tables
                    WHERE HEX(name) IN (HEX(CONCAT(DATABASE(), '/{first}')), HEX(CONCAT(DATABASE(), '/{second}')))),
                {kept}({CreationTimeOf(first)}))
            """));
    }

    public override Task KeepOriginAsync(
        DbConnection connection, string first, string second, CancellationToken cancel) =>
        KeptCreationTime.Of(connection, first, second)?.WriteAsync(connection, cancel) ?? Task.CompletedTask;

    public static string CreationTimeOf(string table) =>
        "SELECT TO_SECONDS(CONVERT_TZ(create_time, @@time_zone, '+00:00')) FROM information_schema.tables "
        + $"WHERE table_schema = DATABASE() AND table_name = '{table}'";

    public override bool IsMissing(Exception error) =>
        error is DbException answer && DriverTraits.NumberOf(answer) == UnknownDatabase;

    public override async Task<StoreFacts> LookAsync(
        DbConnection connection, string application, CancellationToken cancel)
    {
        (bool isEmpty, bool isDurable, bool isNamed) = (await Sql.RowsAsync(
            connection, Surroundings, r => (r.Number(0) != 0, r.Number(1) != 0, r.Number(2) != 0), cancel)
            .ConfigureAwait(false))[0];
        StoreObjection? objection = !isNamed ? new(StoreObjectionKind.NoDatabase)
            : !isDurable ? new(StoreObjectionKind.NotDurable)
            : null;
        if (!await HasTablesAsync(connection, cancel).ConfigureAwait(false))
        {
            return new StoreFacts(false, isEmpty, SlotUse.None, objection);
        }

        await ExecuteOrDenyAsync(connection, UseAllRights, cancel).ConfigureAwait(false);
        return new StoreFacts(
            true, false, await SlotsOfAsync(connection, application, cancel).ConfigureAwait(false), objection);
    }

    public override Task CreateAsync(DbConnection connection, CancellationToken cancel) =>
        TableCreation.RunAsync(async () => await ExecuteOrDenyAsync(
            connection,
            await HasTablesAsync(connection, cancel).ConfigureAwait(false) ? UseAllRights : $"{Tables}; {UseAllRights}",
            cancel).ConfigureAwait(false));

    public override string Update(string set, string where) =>
        $"UPDATE ccr_slots SET {set} WHERE {where}; SELECT ROW_COUNT()";

    public override string Beat(string query, string where) =>
        $"{query}; UPDATE ccr_slots SET beat = beat + 1 WHERE {where}";

    public override string Write(BatchWrite write)
    {
        string mine = $"FROM ccr_slots WHERE node = '{write.Node}' AND mark = {write.Mark} AND position = {write.To}";
        return $"START TRANSACTION; UPDATE ccr_slots SET {write.Set} WHERE {write.Fence}; "
            + (write.Snapshot is null ? "" : $"DELETE FROM ccr_log WHERE node = '{write.Node}' "
                + $"AND position <> {write.To} AND EXISTS (SELECT 1 {mine}); ")
            + $"REPLACE INTO ccr_log SELECT node, position, x'{write.Hex}' {mine}; "
            + $"SELECT 1 {mine} FOR UPDATE; {MySqlDialect.Commit}";
    }

    public override async Task EndSessionsAsync(
        DbConnection connection, IEnumerable<string> tags, CancellationToken cancel)
    {
        IEnumerable<string> tests = tags.Select(tag => $"IS_USED_LOCK(CONCAT('ccr1/{tag}/', id)) = id");
        List<long> sessions = await Sql.RowsAsync(
            connection,
            $"SELECT id FROM information_schema.processlist WHERE ({string.Join(" OR ", tests)}) "
            + "AND COALESCE(state, '') NOT LIKE '%semi-sync%' LIMIT 100000",
            row => row.Number(0), cancel).ConfigureAwait(false);
        foreach (long session in sessions)
        {
            await MySqlDialect.Instance.EndBackendAsync(connection, (int)session, cancel).ConfigureAwait(false);
        }
    }

    /// <summary>Named locks cannot be listed, so a session shows each bit of its tag as a lock.</summary>
    protected override string Pollers(NodeName node, string? shownTag)
    {
        ulong tag = Convert.ToUInt64(shownTag ?? "0", 16);
        IEnumerable<int> bits = Enumerable.Range(0, 64).Reverse();
        IEnumerable<string> shown = bits.Where(bit => ((tag >> bit) & 1) != 0).Select(bit => $"bit{bit}")
            .Append($"{node}").Select(name => $"GET_LOCK(CONCAT('ccr1/{name}/', CONNECTION_ID()), 0)");
        IEnumerable<string> read = bits.Select(bit => $"IF(IS_USED_LOCK(CONCAT('ccr1/bit{bit}/', id)), 1, 0)");
        return (shownTag is null ? "" : $"{MySqlDialect.Tagging(shownTag)}; DO {string.Join(" + ", shown)}; ")
            + $"SELECT CONCAT({string.Join(", ", read)}), IF(command = 'Sleep', time, 0) "
            + $"FROM information_schema.processlist WHERE IS_USED_LOCK(CONCAT('ccr1/{node}/', id)) = id LIMIT 100000";
    }

    protected override string TagOf(string shown) => $"{Convert.ToUInt64(shown, 2):x16}";

    private static async Task<bool> HasTablesAsync(DbConnection connection, CancellationToken cancel)
    {
        List<string> engines = await Sql.RowsAsync(connection, Engines, r => r.Text(0), cancel).ConfigureAwait(false);
        return engines.TrueForAll(engine => engine == "InnoDB")
            ? engines.Count == 2
            : throw new StoreDeniedException("The tables ccr_slots and ccr_log need the engine InnoDB.");
    }

    private static async Task ExecuteOrDenyAsync(DbConnection connection, string statements, CancellationToken cancel)
    {
        try
        {
            await Sql.ExecuteAsync(connection, statements, cancel).ConfigureAwait(false);
        }
        catch (DbException e) when (DriverTraits.NumberOf(e)
            is NoDatabaseRight or NoDatabase or NoTableRight or NoServerRight or ReadOnly)
        {
            throw new StoreDeniedException(
                $"The tables ccr_slots and ccr_log cannot be created or used ({Printable.Clause(e.Message)}). An "
                + "administrator can create them. The user needs SELECT, INSERT, UPDATE and DELETE on them, and the "
                + "privilege PROCESS. The script comes from "
                + $"'{SetupAdvice.SqlCommandOfConnection(connection, isMySql: true)}'.", e);
        }
    }
}
