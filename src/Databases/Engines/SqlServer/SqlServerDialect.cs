using System.Collections.Concurrent;
using System.Data;
using System.Data.Common;
using Ccr.Client.Settings;
using Ccr.Databases.Contracts.Scanning;
using Ccr.Databases.Engines.SqlServer;

namespace Ccr.Resources.Xa;

/// <summary>SQL Server 2016 and later, through Microsoft.Data.SqlClient (docs/dotnet/other-databases.md).</summary>
internal sealed class SqlServerDialect : DecisionDialect, ISessionDialect
{
    /// <summary>
    /// Finds the database by name, because in Azure SQL Database DB_ID() can differ from sys.databases.database_id.
    /// </summary>
    private const string SafetyQuery = """
        SELECT CASE
            WHEN NOT EXISTS (SELECT 1 FROM sys.databases WHERE name = DB_NAME() AND delayed_durability <> 2) THEN 1
            WHEN NOT EXISTS (SELECT 1 FROM sys.indexes
                WHERE object_id = OBJECT_ID('dbo.ccr_outcomes') AND is_primary_key = 1 AND ignore_dup_key = 0) THEN 2
            WHEN EXISTS (SELECT 1 FROM sys.tables
                WHERE object_id = OBJECT_ID('dbo.ccr_outcomes') AND is_memory_optimized = 1) THEN 3
            ELSE 0 END
        """;

    /// <summary>A replica's mode is visible only with VIEW ANY DEFINITION, so every replica counts.</summary>
    private const string ReplicaQuery = """
        SELECT COUNT(*) FROM sys.databases WHERE name = DB_NAME() AND (replica_id IS NOT NULL
            OR EXISTS (SELECT 1 FROM sys.database_mirroring WHERE database_id = DB_ID() AND mirroring_guid IS NOT NULL))
        """;

    private const string AzureReplicaQuery =
        "SELECT COUNT(*) FROM sys.dm_geo_replication_link_status WHERE link_guid IS NOT NULL";

    /// <summary>The view has no row without VIEW ANY DATABASE, and Azure SQL Database lacks it.</summary>
    private const string ForkQuery = """
        SELECT recovery_fork_guid, (SELECT group_database_id FROM sys.databases WHERE database_id = DB_ID()),
            (SELECT mirroring_guid FROM sys.database_mirroring WHERE database_id = DB_ID()),
            SERVERPROPERTY('ServerName'), DB_NAME()
        FROM sys.database_recovery_status WHERE database_id = DB_ID() AND recovery_fork_guid IS NOT NULL
        """;

    private const string EditionQuery = "SELECT CAST(SERVERPROPERTY('EngineEdition') AS int)";
    private const int AzureDatabase = 5, AzureManagedInstance = 8;

    private readonly ConcurrentDictionary<string, bool> _hasMars = new();

    /// <inheritdoc/>
    public override string Product => "SQL Server";

    SqlScanner[] ISessionDialect.ScannersFor(string sql, DbConnection? session) => SqlServerScanner.Instance.Alone;

    /// <inheritdoc/>
    public override string TransactionIdQuery => "SELECT CURRENT_TRANSACTION_ID()";

    /// <summary>
    /// The prefix has a schema, so that logins with different default schemas find the same decisions.
    /// </summary>
    public override string TablePrefix => "dbo.ccr_";

    /// <inheritdoc/>
    string ISessionDialect.ReadOnlyQuery =>
        "SELECT 1 WHERE DATABASEPROPERTYEX(DB_NAME(), 'Updateability') = 'READ_ONLY'";

    /// <inheritdoc/>
    string ISessionDialect.ApplicationTableQuery =>
        "SELECT TOP 1 1 FROM sys.tables WHERE is_ms_shipped = 0 AND name NOT IN ('ccr_deciders', 'ccr_outcomes')";

    /// <inheritdoc/>
    public override async Task<string?> CheckAsync(DbConnection connection, CancellationToken cancellation) =>
        await Sql.ScalarAsync(connection, SafetyQuery, cancellation).ConfigureAwait(false) switch
        {
            0 => null,
            1 => "It has DELAYED_DURABILITY = FORCED, so a crash can undo a commit. Set it to ALLOWED or DISABLED.",
            2 => "Its table dbo.ccr_outcomes needs a primary key without IGNORE_DUP_KEY.",
            _ => "Its table dbo.ccr_outcomes is memory-optimized. Create it as a disk-based table.",
        };

    /// <summary>SqlClient begins synchronously. For Unspecified it sets READ COMMITTED.</summary>
    public override ValueTask<DbTransaction> BeginAsync(
        DbConnection connection, IsolationLevel isolation, BranchMode mode, CancellationToken cancellation)
    {
        using BlockedThreads.Region blocked = BlockedThreads.Enter();
        return base.BeginAsync(connection, isolation, mode, cancellation);
    }

    /// <inheritdoc/>
    internal override async Task<bool> HasReplicaAsync(DbConnection connection, CancellationToken cancel)
    {
        object? edition = await Sql.ScalarAsync(connection, EditionQuery, cancel).ConfigureAwait(false);
        string query = edition is AzureDatabase or AzureManagedInstance ? AzureReplicaQuery : ReplicaQuery;
        return await Sql.ScalarAsync(connection, query, cancel).ConfigureAwait(false) is not 0;
    }

    /// <inheritdoc/>
    internal override bool HasForks => true;

    /// <summary>The replicas of an availability group, and the partners of a mirror, count as one place.</summary>
    internal override async Task<RecoveryFork?> ReadForkAsync(DbConnection connection, CancellationToken cancel)
    {
        return await Sql.ScalarAsync(connection, EditionQuery, cancel).ConfigureAwait(false) is AzureDatabase
            ? null
            : (await Sql.RowsAsync(connection, ForkQuery, Read, cancel).ConfigureAwait(false)).FirstOrDefault();

        static RecoveryFork Read(DbDataReader row) => RecoveryFork.Of(
            row.Text(0), row.Text(1) + row.Text(2) is [_, ..] shared ? shared : $"{row.Text(3)}/{row.Text(4)}");
    }

    /// <inheritdoc/>
    internal override LocalSession CreateSession(DbConnection connection, DbTransaction transaction, BranchMode mode) =>
        new SqlServerSession(this, connection, transaction);

    /// <inheritdoc/>
    internal override string? Savepoint(string verb, string name) => verb switch
    {
        "SAVEPOINT" => $"SAVE TRANSACTION {name}",
        "ROLLBACK TO SAVEPOINT" => $"ROLLBACK TRANSACTION {name}",
        _ => null,
    };

    /// <inheritdoc/>
    internal override void Configure(DbConnectionStringBuilder settings)
    {
        DriverKeywords.RejectMisplacedPassword(settings.ConnectionString, settings.ConnectionString);
        settings["Enlist"] = false;
    }

    /// <inheritdoc/>
    internal override string SessionKeyOf(XaDatabase database) => SqlServerTarget.Of(database).SessionKey;

    /// <summary>
    /// With ApplicationIntent=ReadOnly, a connection may reach a secondary, where a decision can be missing.
    /// </summary>
    internal override string? ReadOnlySettingOf(XaDatabase database) =>
        SqlServerTarget.Of(database).HasReadOnlyIntent ? "ApplicationIntent=ReadOnly" : null;

    /// <inheritdoc/>
    internal override string? SettingAgainstSavepoints(DbConnection connection) =>
        AllowsOpenReaders(connection) ? "MultipleActiveResultSets" : null;

    /// <inheritdoc/>
    internal override bool AllowsOpenReaders(DbConnection connection) =>
        _hasMars.GetOrAdd(connection.ConnectionString, HasMars, connection);

    private static bool HasMars(string connectionString, DbConnection connection)
    {
        DbConnectionStringBuilder settings =
            DbProviderFactories.GetFactory(connection)!.CreateConnectionStringBuilder()!;
        settings.ConnectionString = connectionString;
        return settings["MultipleActiveResultSets"] is true;
    }
}
