using System.Data;
using System.Data.Common;
using Ccr.Databases.Contracts;
using Ccr.Databases.Engines.PostgreSql;

namespace Ccr.Resources.Xa;

// What PostgreSQL has that other kinds do not.
public sealed partial class PostgreSqlDialect
{
    SettingsSql ISessionDialect.SessionSettings => PostgreSqlSettings.Instance;

    /// <summary>A setting of the session would reach other clients of a pooler.</summary>
    ReadOnlySql ISessionDialect.ReadOnly => new("BEGIN READ ONLY", "COMMIT", "SET TRANSACTION READ ONLY");

    string ISessionDialect.ReadOnlyQuery =>
        "SELECT 1 WHERE pg_catalog.current_setting('transaction_read_only')::boolean";

    string ISessionDialect.ApplicationTableQuery => """
        SELECT 1 FROM pg_catalog.pg_class c
        WHERE relkind IN ('r', 'p', 'v', 'm', 'f')
            AND relnamespace::regnamespace::text NOT IN ('pg_catalog', 'information_schema')
            AND NOT (relnamespace::regnamespace::text = 'ccr' AND relname IN ('slots', 'log', 'decisions'))
            AND c.oid NOT IN (
                SELECT objid FROM pg_catalog.pg_depend WHERE classid = 'pg_class'::regclass AND deptype IN ('e', 'x'))
        LIMIT 1
        """;

    private const string NoStatement = "26000"; // prepared in this session

    internal override AdvisoryLockSql AdvisoryLocks => LockSql.All;

    /// <inheritdoc/>
    public override bool CanDecide => true;

    /// <inheritdoc/>
    public override bool HasIdentity => true;

    /// <inheritdoc/>
    /// <remarks>Npgsql: "GUID/PID".</remarks>
    public override bool NamesScopes => true;

    /// <inheritdoc/>
    public override bool NotifiesAtCommit => true;

    /// <inheritdoc/>
    public override string? Neighbour => "postgres";

    /// <inheritdoc/>
    public override string? EnlistSettingOf(string driver) => driver == "Npgsql" ? "Enlist" : null;

    /// <inheritdoc/>
    public override string EndingByHand(PreparedBranch branch)
    {
        string name = Quoted(branch.NativeName);
        return $", connected to the database {SqlText.Name(branch.Database)} as {SqlText.Name(branch.Owner)} or as a "
            + $"superuser: COMMIT PREPARED {name} or ROLLBACK PREPARED {name}.";
    }

    /// <inheritdoc/>
    public override async Task RequirePrimaryAsync(DbConnection connection, CancellationToken cancel = default)
    {
        if (await Sql.ScalarAsync(connection, "SELECT pg_is_in_recovery()", cancel).ConfigureAwait(false) is not false)
        {
            throw new StandbyException(StandbyMessage);
        }
    }

    /// <inheritdoc/>
    public override async Task<string?> IdentityAsync(DbConnection connection, CancellationToken cancel = default) =>
        (await PostgreSqlFacts.Query.ReadAsync(connection, cancel).ConfigureAwait(false)).Identity;

    /// <inheritdoc/>
    public override async Task<bool> IsDroppedAsync(
        DbConnection neighbour, string identity, CancellationToken cancel = default) =>
        identity.Split('/') is [{ } cluster, { } number, ..] && await PostgreSqlFacts.Query.ReadAsync(
            neighbour,
            "(NOT pg_is_in_recovery() AND NOT EXISTS "
            + $"(SELECT FROM pg_database WHERE oid::text = {SqlText.Literal(number)}))::text",
            cancel).ConfigureAwait(false) is ({ } facts, "true")
        && facts.Server == cluster;

    /// <inheritdoc/>
    /// <remarks>Npgsql sends a level with every BEGIN, READ COMMITTED where none is given.</remarks>
    public override async Task<IsolationLevel> DefaultLevelAsync(
        DbConnection connection, CancellationToken cancel = default) =>
        await Sql.ScalarAsync(connection, "SHOW default_transaction_isolation", cancel).ConfigureAwait(false) switch
        {
            "serializable" => IsolationLevel.Serializable,
            "repeatable read" => IsolationLevel.RepeatableRead,
            _ => IsolationLevel.ReadCommitted,
        };

    /// <summary>PostgreSQL treats READ UNCOMMITTED as READ COMMITTED.</summary>
    internal override Task<IsolationLevel> EffectiveLevelAsync(
        DbConnection connection, IsolationLevel begunWith, CancellationToken cancel) =>
        begunWith == IsolationLevel.Unspecified
            ? DefaultLevelAsync(connection, cancel)
            : Task.FromResult(IsolationLevel.ReadCommitted);

    /// <inheritdoc/>
    /// <remarks>
    /// Not where a pooler stands between, or the driver does not say: the connection's number is not its session's.
    /// </remarks>
    public override async ValueTask<bool> KeepsStatementsAsync(
        DbConnection connection, CancellationToken cancel = default) =>
        await Sql.ScalarAsync(connection, "SELECT pg_backend_pid()", cancel).ConfigureAwait(false) is int backend
        && backend == DriverTraits.BackendOf(connection);

    /// <inheritdoc/>
    public override bool IsLossOfStatement(Exception exception) => exception is DbException { SqlState: NoStatement };
}
