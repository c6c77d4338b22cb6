using System.Data;
using System.Data.Common;
using Ccr.Client;
using Ccr.Databases.Contracts.Scanning;

namespace Ccr.Resources.Xa;

/// <summary>
/// What statements have left behind in the session that a <see cref="JoiningConnection"/> uses outside a transaction.
/// </summary>
/// <param name="connection">The driver's connection.</param>
/// <param name="keepsSettings">True if <see cref="LastingSettings"/> takes care of the settings.</param>
internal sealed class OwnSession(DbConnection connection, bool keepsSettings)
{
    private static readonly string[] LockFunctions =
    [
        "pg_advisory_lock", "pg_advisory_lock_shared", "pg_try_advisory_lock", "pg_try_advisory_lock_shared",
        "get_lock",
    ];

    private bool _hasNewTypes;
    private bool _hasState;
    private SqlScript? _lastSql;

    /// <summary>
    /// True if the session has settings, temporary tables or locks, which the session of a branch would not have.
    /// </summary>
    public bool HasState => _hasState
        || (_lastSql is { } sql && (sql.Any(TakesResource) || (!keepsSettings && sql.Any(Sets))));

    /// <summary>
    /// True if the connection was last opened only to test whether the database exists, or could not be opened.
    /// </summary>
    public bool WasProbed { get; set; }

    public void Opens() => WasProbed = true;

    public void Executes(SqlScript sql)
    {
        (_hasState, _lastSql) = (HasState, sql); // most sessions are closed after one statement, which is never parsed
        WasProbed &= sql.Text == "SELECT 1";
        _hasNewTypes = _hasNewTypes || (sql.MayHave("CREATE") && sql.Any(CreatesType));
    }

    public void Closes()
    {
        ReloadNewTypes();
        (_hasState, _lastSql) = (false, null);
    }

    /// <summary>
    /// Reloads Npgsql's types if a statement has created one. EF Core does this after a migration, but only on a
    /// connection of Npgsql's own class.
    /// </summary>
    public void ReloadNewTypes()
    {
        if (!_hasNewTypes || connection.State != ConnectionState.Open)
        {
            return;
        }

        try
        {
            NpgsqlNames.ReloadTypes.InvokerFor(connection)?.Invoke(connection);
            _hasNewTypes = false;
        }
        catch (Exception e) when (XaDialect.IsOfDriver(e))
        {
            // The session is busy or broken. The next statement or Close tries again.
        }
    }

    private static bool TakesResource(SqlCursor statement) => SqlScript.CodeOf(statement).Any(static token =>
        (token.IsAny("TEMP", "TEMPORARY") && token.Follows("CREATE", "REPLACE", "LOCAL", "GLOBAL"))
        || Array.Exists(LockFunctions, function => token.IsCallOf(function)));

    private static bool Sets(SqlCursor statement) =>
        statement.Is("USE") || (statement.Take("SET") && !statement.IsAny("AUTOCOMMIT", "LOCAL", "TRANSACTION"));

    private static bool CreatesType(SqlCursor statement) => SqlScript.CodeOf(statement)
        .Any(static token => token.Follows("CREATE") && token.IsAny("TYPE", "EXTENSION", "DOMAIN"));
}
