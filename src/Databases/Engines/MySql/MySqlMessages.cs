using System.Data.Common;
using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases;

/// <summary>
/// The inbox and the outbox in MySQL and MariaDB. The sender reads without locks, and changes rows only by their
/// numbers, so it never waits for a row of an open or prepared transaction.
/// </summary>
internal sealed class MySqlMessages : MessageSql
{
    private const string Versions = """
        CREATE TABLE IF NOT EXISTS ccr_message_tables (name varchar(16) PRIMARY KEY, version int NOT NULL)
        ENGINE = InnoDB CHARACTER SET ascii COLLATE ascii_bin;

        """;

    private const string OutboxDefinitions = Versions + """
        CREATE TABLE IF NOT EXISTS ccr_outbox (
            application varchar(64) NOT NULL, seq bigint AUTO_INCREMENT PRIMARY KEY, first_seq bigint,
            id varbinary(200) NOT NULL, destination varbinary(200) NOT NULL, message_key varbinary(200),
            key_hash bigint, headers mediumblob NOT NULL, body mediumblob NOT NULL, action blob NOT NULL,
            origin varchar(64) NOT NULL, created_at datetime(3) NOT NULL, retry_at datetime(3),
            attempts int NOT NULL DEFAULT 0, dead boolean NOT NULL DEFAULT false, error blob,
            KEY (application, seq), KEY outbox_key (key_hash, seq))
        ENGINE = InnoDB CHARACTER SET ascii COLLATE ascii_bin;
        CREATE TABLE IF NOT EXISTS ccr_outbox_keys (bucket int PRIMARY KEY, uses bigint NOT NULL) ENGINE = InnoDB;
        CREATE TABLE IF NOT EXISTS ccr_outbox_servers (
            application varchar(64), origin varchar(64), beat bigint NOT NULL, successor varchar(64),
            PRIMARY KEY (application, origin))
        ENGINE = InnoDB CHARACTER SET ascii COLLATE ascii_bin
        """;

    private const string JobDefinitions = Versions + """
        CREATE TABLE IF NOT EXISTS ccr_outbox_jobs (
            application varchar(64) NOT NULL, seq bigint AUTO_INCREMENT PRIMARY KEY, id varbinary(200) NOT NULL,
            destination varbinary(200) NOT NULL, message_key varbinary(200), key_hash bigint,
            headers mediumblob NOT NULL, body mediumblob NOT NULL, action blob NOT NULL, origin varchar(64) NOT NULL,
            lane varbinary(210) NOT NULL, target varbinary(210) NOT NULL, due_ms bigint NOT NULL,
            compensates boolean NOT NULL, needs_inbox boolean NOT NULL, created_at datetime(3) NOT NULL,
            retry_at datetime(3), blocked boolean NOT NULL DEFAULT false, claims int NOT NULL DEFAULT 0,
            attempts int NOT NULL DEFAULT 0, dead boolean NOT NULL DEFAULT false, error blob,
            KEY (application, lane, retry_at), KEY (application, created_at), KEY (key_hash, due_ms, seq))
        ENGINE = InnoDB CHARACTER SET ascii COLLATE ascii_bin;
        CREATE TABLE IF NOT EXISTS ccr_outbox_calls (id varbinary(200), step int, PRIMARY KEY (id, step))
        ENGINE = InnoDB
        """;

    private const string InboxDefinitions = Versions + """
        CREATE TABLE IF NOT EXISTS ccr_inbox (
            consumer varbinary(200), id varbinary(200), expires_at datetime(3) NOT NULL,
            PRIMARY KEY (consumer, id), KEY (expires_at))
        ENGINE = InnoDB
        """;

    private const string SemiSynchronous = """
        SHOW GLOBAL VARIABLES WHERE Variable_name IN ('rpl_semi_sync_master_enabled', 'rpl_semi_sync_source_enabled',
            'rpl_semi_sync_master_wait_point', 'rpl_semi_sync_source_wait_point')
        """;

    private const int LockWaitTimeout = 1205, LockNoWait = 3572, StatementTimeout = 1969, CommandTimeout = -1;

    /// <summary>
    /// The row that locks a key. Keys share about a million rows, so their table is bounded without any deletion.
    /// </summary>
    private const string Bucket = "@lock & 1048575";

    public override string Prefix => "ccr_";

    public override MessageTables OutboxTables => new(
        this, "outbox", OutboxDefinitions, ("outbox", "attempts"), ("outbox_keys", "uses"), ("outbox_servers", "beat"));

    public override MessageTables JobTables =>
        new(this, "job queue", JobDefinitions, ("outbox_jobs", "attempts"), ("outbox_calls", "step"));

    public override MessageTables InboxTables => new(this, "inbox", InboxDefinitions, ("inbox", "id"));

    public override string Now => "UTC_TIMESTAMP(3)";

    public override string NowMs => AgeMs("'1970-01-01'");

    /// <summary>
    /// UNIX_TIMESTAMP() and Uptime both use the time at which the statement began. MySQL runs the first of the
    /// executable comments, and MariaDB the second.
    /// </summary>
    /// <remarks>
    /// The start time is known only to the second, and a copy of the server may start in the same second.
    /// </remarks>
    public override string ServerStart => """
        SELECT CONCAT_WS('/', CAST(UNIX_TIMESTAMP() - variable_value AS SIGNED), @@hostname, @@datadir), @@datadir,
            @@report_user, 1
        FROM /*!50700 performance_schema.global_status */ /*M! information_schema.global_status */
        WHERE variable_name = 'Uptime'
        """;

    public override string Begin => "SET TRANSACTION ISOLATION LEVEL READ COMMITTED; START TRANSACTION READ WRITE";

    public override string DeleteExpired =>
        $"DELETE FROM ccr_inbox WHERE expires_at < {Now} ORDER BY expires_at LIMIT @limit; SELECT ROW_COUNT()";

    public override string BeforeMarker =>
        "SELECT step FROM ccr_outbox_calls WHERE id = @id AND step = 0 FOR UPDATE NOWAIT";

    public override string ReturningNumber => "; SELECT LAST_INSERT_ID()";

    public override string ReturningOne => "; SELECT ROW_COUNT()";

    public override string TimeOf(string milliseconds) =>
        $"CAST('1970-01-01' AS DATETIME(3)) + INTERVAL {milliseconds} * 1000 MICROSECOND";

    public override string PrefixIn(string database) =>
        $"`{database.Replace("`", "``", StringComparison.Ordinal)}`.ccr_";

    public override string ByNumber(string table) => $"{table} FORCE INDEX (PRIMARY)";

    public override string InSeconds(string seconds) => $"{Now} + INTERVAL {seconds} SECOND";

    public override string AgeMs(string time) => $"TIMESTAMPDIFF(MICROSECOND, {time}, {Now}) DIV 1000";

    public override string UnlessPresent(string column) => $"ON DUPLICATE KEY UPDATE {column} = {column}";

    public override string Catalog(IEnumerable<string> tables) => $"""
        SELECT COALESCE(SUM(engine = 'InnoDB' AND table_name IN ('{string.Join("', '", tables)}')), 0), COUNT(*) = 0,
            0, 1
        FROM information_schema.tables WHERE table_schema = DATABASE() AND table_type = 'BASE TABLE'
        """;

    public override string Create(string definitions, bool hasSchema) => definitions;

    /// <summary>The key's row has to change: XA PREPARE can release the locks of rows that have not.</summary>
    public override string LockKey(string database, int keys) =>
        $"INSERT INTO {PrefixIn(database)}outbox_keys VALUES ({Bucket}, 1) ON DUPLICATE KEY UPDATE uses = uses + 1; ";

    public override string AddMessage(string database, MessageShape message) =>
        (message.HasKey ? LockKey(database, message.Keys) : "")
        + $"INSERT INTO {PrefixIn(database)}outbox {NewMessage(message)}{ReturningNumber}";

    public override string KeysBetween(IEnumerable<long> hashes, long first, long last) => string.Join(
        " UNION ALL ",
        hashes.Select(hash => $"(SELECT key_hash FROM ccr_outbox FORCE INDEX (outbox_key) WHERE key_hash = {hash} "
            + $"AND seq BETWEEN {first} AND {last} LIMIT 1)"));

    public override string Delete(string table, string where) => $"DELETE {table} FROM {ByNumber(table)} WHERE {where}";

    public override async Task<bool> TryAddToInboxAsync(
        DbConnection connection, string database, Parameter[] parameters, CancellationToken cancel)
    {
        bool isNew = await NumbersAsync(
            connection,
            $"INSERT IGNORE INTO {PrefixIn(database)}inbox VALUES (@consumer, @id, {InSeconds("@seconds")}); "
            + "SELECT ROW_COUNT()", parameters, cancel).ConfigureAwait(false) is [1];
        await (isNew ? Task.CompletedTask : AwaitWritersAsync(connection, cancel)).ConfigureAwait(false);
        return isNew;
    }

    /// <summary>With the wait point AFTER_COMMIT, a row is visible while its writer waits for the replica.</summary>
    public override async Task AwaitWritersAsync(DbConnection connection, CancellationToken cancel)
    {
        List<string> values =
            await Sql.RowsAsync(connection, SemiSynchronous, static row => row.Text(1), cancel).ConfigureAwait(false);
        if (values.Contains("ON") && values.Contains("AFTER_COMMIT"))
        {
            await MySqlDialect.Instance.AwaitStandbysAsync(connection, cancel).ConfigureAwait(false);
        }
    }

    public static bool IsOfMessages(WrittenTable table) =>
        table.Name.EndsWith(".`ccr_outbox`", StringComparison.Ordinal)
        || table.Name.EndsWith(".`ccr_outbox_jobs`", StringComparison.Ordinal)
        || table.Name.EndsWith(".`ccr_outbox_calls`", StringComparison.Ordinal)
        || table.Name.EndsWith(".`ccr_inbox`", StringComparison.Ordinal);

    public override bool IsLockTimeout(DbException error) =>
        DriverTraits.NumberOf(error) is LockWaitTimeout or LockNoWait;

    public override bool IsTimeout(DbException error) =>
        DriverTraits.NumberOf(error) is LockWaitTimeout or StatementTimeout or CommandTimeout;

    /// <summary>The tag lets a replica that takes over end this session.</summary>
    public override Task SetUpSessionAsync(DbConnection connection, string? tag, CancellationToken cancel) =>
        Sql.ExecuteAsync(
            connection,
            $"SET SESSION innodb_lock_wait_timeout = {LockTimeoutSeconds}, wait_timeout = {IdleTimeoutSeconds}; "
            + "SET SESSION sql_safe_updates = 0"
            + (tag is null ? "" : $"; {MySqlDialect.Tagging(tag)}"), cancel);
}
