using System.Data.Common;
using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases;

/// <summary>MySQL and MariaDB count all timeouts in whole seconds.</summary>
internal sealed class MySqlSnapshots : SnapshotSql
{
    private const int NoDatabaseRight = 1044, NoTableRight = 1142, NoTable = 1146, TableChanged = 1412;

    /// <summary>A lock's name has at most 64 characters.</summary>
    private const string Queue = "CONCAT('ccr1/s/', SHA2(DATABASE(), 224))";

    /// <summary>Turns off MariaDB's transaction timeouts, which would override wait_timeout.</summary>
    private const string NoOtherTimeouts = "/*M!100300 , idle_transaction_timeout = 0, "
        + "idle_readonly_transaction_timeout = 0, idle_write_transaction_timeout = 0 */";

    private const string DefaultTimeouts = "SET SESSION wait_timeout = DEFAULT /*M!100300 , "
        + "idle_transaction_timeout = DEFAULT, idle_readonly_transaction_timeout = DEFAULT, "
        + "idle_write_transaction_timeout = DEFAULT */";

    /// <summary>The highest wait_timeout.</summary>
    private const int YearSeconds = 31_536_000;

    public override string Decisions => "ccr_decisions";

    public override string User => "SELECT CONCAT(QUOTE(SUBSTRING_INDEX(CURRENT_USER, '@', 1)), '@', "
        + "QUOTE(SUBSTRING_INDEX(CURRENT_USER, '@', -1)))";

    public override string Unlock => $"UNLOCK TABLES; SET SESSION wait_timeout = {IdleSeconds}";

    public override string LeaveQueue => $"DO RELEASE_LOCK({Queue})";

    public override async Task<bool> MayReadDecisionsAsync(DbConnection connection)
    {
        try
        {
            return await ExistingAsync(connection, [Decisions]).ConfigureAwait(false) is [_];
        }
        catch (DbException e) when (DriverTraits.NumberOf(e) == NoTableRight)
        {
            return false;
        }
    }

    public override CommitWatch NewWatch() => new MySqlCommitWatch();

    /// <summary>The timeouts belong to the session. The pool's reset restores them if the work fails.</summary>
    public override string TakeSnapshot(DbConnection connection, string? exported, int idleSeconds) =>
        "ROLLBACK AND NO CHAIN NO RELEASE; "
        + $"SET SESSION wait_timeout = {(idleSeconds == 0 ? YearSeconds : idleSeconds)} {NoOtherTimeouts}; "
        + "SET TRANSACTION ISOLATION LEVEL REPEATABLE READ; "
        + $"START TRANSACTION READ ONLY, WITH CONSISTENT SNAPSHOT; {Savepoint}";

    /// <summary>InnoDB itself rejects the query of a rewritten table.</summary>
    public override async Task<string?> CheckSnapshotAsync(
        DbConnection connection, string taken, CancellationToken cancel)
    {
        await Sql.ExecuteAsync(connection, $"RELEASE {Savepoint}; {DefaultTimeouts}", cancel).ConfigureAwait(false);
        return null;
    }

    public override bool IsOfRewrittenTable(DbException error) => DriverTraits.NumberOf(error) == TableChanged;

    /// <summary>Queries each table, because the information schema hides a table that the user may not read.</summary>
    public override async Task<string[]> BeginQueriesAsync(DbConnection connection, string[] tables, bool prepares)
    {
        await Sql.ExecuteAsync(connection, "SET SESSION TRANSACTION ISOLATION LEVEL READ COMMITTED", default)
            .ConfigureAwait(false);
        return await ExistingAsync(connection, tables).ConfigureAwait(false);
    }

    public override async Task<string[]> ExistingAsync(DbConnection connection, string[] tables, bool prepares = false)
    {
        List<string> found = [];
        foreach (string table in tables)
        {
            try
            {
                await Sql.ExecuteAsync(connection, $"SELECT 1 FROM {table} LIMIT 0", default).ConfigureAwait(false);
                found.Add(table);
            }
            catch (DbException e) when (DriverTraits.NumberOf(e) == NoTable)
            {
                // The table is created when it is first needed.
            }
        }

        return [.. found];
    }

    public override async Task EnterQueueAsync(DbConnection connection, string[] tables)
    {
        string enter = $"SET SESSION wait_timeout = {IdleSeconds}, lock_wait_timeout = 1, "
            + $"innodb_lock_wait_timeout = 1, autocommit = 0 {NoOtherTimeouts}; "
            + $"SELECT GET_LOCK({Queue}, {QueueSeconds})";
        if (await Sql.RowsAsync(connection, enter, row => row.Number(0), default).ConfigureAwait(false) is not [1])
        {
            throw new TimeoutException("Another process is still taking a snapshot.");
        }
    }

    /// <summary>Call it once with all tables. A second LOCK TABLES releases the locks of the first.</summary>
    public override string Lock(string[] tables) =>
        $"SET SESSION wait_timeout = {PausedIdleSeconds}; LOCK TABLES {string.Join(" READ, ", tables)} READ";

    public override string? GrantFor(DbException error, string database, string user, string[] tables) =>
        DriverTraits.NumberOf(error) is NoDatabaseRight or NoTableRight
            ? $"GRANT SELECT, LOCK TABLES ON `{database.Replace("`", "``", StringComparison.Ordinal)}`.* TO {user};"
            : null;

    protected override string IsYoungerThan(int seconds) => $"at > UTC_TIMESTAMP(6) - INTERVAL {seconds} SECOND";
}
