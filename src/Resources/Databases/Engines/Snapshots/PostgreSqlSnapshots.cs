using System.Data.Common;
using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases;

/// <summary>All locks and settings belong to one transaction, so the statements work behind PgBouncer.</summary>
internal sealed class PostgreSqlSnapshots : SnapshotSql
{
    private const string Tables = """
        SELECT 'ccr.' || relname FROM pg_catalog.pg_class
        WHERE relnamespace = (SELECT oid FROM pg_catalog.pg_namespace WHERE nspname = 'ccr') AND relkind IN ('r', 'p')
        """;

    public override string Decisions => "ccr.decisions";

    public override string User => "SELECT pg_catalog.quote_ident(current_user)";

    public override string BeginQueries => $"BEGIN ISOLATION LEVEL READ COMMITTED READ ONLY; {Idle(IdleSeconds)}";

    /// <summary>It also restores the timeouts, and works after a failed LOCK.</summary>
    public override string Unlock => "ROLLBACK TO SAVEPOINT unlocked";

    public override string LeaveQueue => "ROLLBACK";

    public override string TakeSnapshot => $"ROLLBACK AND CHAIN; SELECT 1; {Savepoint}";

    public override CommitWatch NewWatch() => new PostgreSqlCommitWatch();

    public override Task<bool> IsDirectAsync(DbConnection connection, CancellationToken cancel) =>
        PostgreSqlDialect.Instance.KeepsStatementsAsync(connection, cancel).AsTask();

    public override async Task<string[]> ExistingAsync(DbConnection connection, string[] tables) =>
        [.. tables.Intersect(await Sql.RowsAsync(connection, Tables, r => r.Text(0), default).ConfigureAwait(false))];

    /// <summary>This lock mode conflicts with itself and with vacuum, but not with writes.</summary>
    public override Task EnterQueueAsync(DbConnection connection, string[] tables) => Sql.ExecuteAsync(
        connection,
        $"BEGIN ISOLATION LEVEL READ COMMITTED READ WRITE; {Idle(IdleSeconds)}; SET LOCAL lock_timeout = 0; "
        + $"SET LOCAL statement_timeout = '{QueueSeconds}s'; "
        + $"LOCK TABLE {string.Join(", ", tables)} IN SHARE UPDATE EXCLUSIVE MODE; SAVEPOINT unlocked",
        default);

    public override string Lock(string[] tables) =>
        $"{Idle(PausedIdleSeconds)}; SET LOCAL statement_timeout = '500ms'; "
        + $"LOCK TABLE {string.Join(", ", tables)} IN SHARE MODE";

    public override string? GrantFor(DbException error, string database, string user, string[] tables) =>
        error.SqlState == "42501"
            ? $"GRANT USAGE ON SCHEMA ccr TO {user}; GRANT SELECT, DELETE ON {string.Join(", ", tables)} TO {user};"
            : null;

    private static string Idle(int seconds) => $"SET LOCAL idle_in_transaction_session_timeout = '{seconds}s'";
}
