using System.Data;
using System.Data.Common;
using Ccr.Databases.Contracts.Scanning;
using Ccr.Databases.Engines.Sqlite;
using Ccr.Os;

namespace Ccr.Resources.Xa;

/// <summary>SQLite through Microsoft.Data.Sqlite.</summary>
internal sealed class SqliteDialect : DecisionDialect, ISessionDialect
{
    public override string Product => "SQLite";

    public override string? TransactionIdQuery => null;

    internal override bool HasOneWriter => true;

    internal override string OwnTableQuery => "SELECT name FROM sqlite_master WHERE name = 'ccr_deciders'";

    string ISessionDialect.ApplicationTableQuery =>
        "SELECT 1 FROM sqlite_master WHERE type = 'table' AND name NOT IN ('ccr_deciders', 'ccr_outcomes')";

    SqlScanner[] ISessionDialect.ScannersFor(string sql, DbConnection? session) => SqliteScanner.Instance.Alone;

    public override string CreateTable(string table, string columns) =>
        $"{base.CreateTable(table, columns)} WITHOUT ROWID";

    public override async Task<string?> CheckAsync(DbConnection connection, CancellationToken cancellation) =>
        await Sql.ScalarAsync(connection, "PRAGMA journal_mode", cancellation).ConfigureAwait(false)
            is "memory" or "off"
            ? "It is in memory, or has no journal on disk, so a crash can lose a commit. Use a file in WAL mode."
            : null;

    /// <summary>Not the host's name or the device: both change when a volume moves to another container.</summary>
    public override async Task<string> IdentifyAsync(DbConnection connection, CancellationToken cancellation) =>
        await FileIdentity.OfAsync(connection.DataSource, cancellation).ConfigureAwait(false)
        ?? throw new IOException($"The SQLite file {connection.DataSource} was deleted, or cannot be examined.");

    /// <summary>A writer takes the lock at once. Upgrading a read lock later can fail without waiting.</summary>
    public override async ValueTask<DbTransaction> BeginAsync(
        DbConnection connection, IsolationLevel isolation, BranchMode mode, CancellationToken cancellation)
    {
        SqliteDriver driver = SqliteDriver.Of(connection);
        if (mode == BranchMode.ReadOnly)
        {
            return driver.Begin(connection);
        }

        // EXTRA equals FULL in WAL mode. With a rollback journal, FULL does not flush the journal's deletion.
        await driver.ExecuteAsync(connection, "PRAGMA synchronous = EXTRA", cancellation).ConfigureAwait(false);

        // BEGIN IMMEDIATE would lock attached files too, and they would then count as written. The pragma locks only
        // the main file.
        bool hasAttached = SqliteDriver.AttachedFilesOf(connection, transaction: null) is [_, ..];

        // The driver's transaction object is made first, and then stands for the one that has the lock.
        DbTransaction transaction = driver.Begin(connection);
        driver.TryExecute(connection, hasAttached ? "" : "COMMIT");
        try
        {
            string locking = hasAttached ? "PRAGMA main.incremental_vacuum(1)" : "BEGIN IMMEDIATE";
            await driver.ExecuteAsync(connection, locking, cancellation).ConfigureAwait(false);
            return transaction;
        }
        catch
        {
            driver.TryExecute(connection, driver.IsInTransaction(driver.HandleOf(connection)) ? "" : "BEGIN");
            await transaction.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    internal override LocalSession CreateSession(DbConnection connection, DbTransaction transaction, BranchMode mode) =>
        new SqliteSession(this, connection, transaction, mode == BranchMode.ReadOnly);

    internal override void Configure(DbConnectionStringBuilder settings)
    {
        if ($"{settings["Data Source"]}" is "" or ":memory:")
        {
            throw new ArgumentException("Each connection would have its own empty database. Write Data Source=FILE.");
        }
    }
}
