using System.Data;
using System.Data.Common;
using System.Text.RegularExpressions;
using Ccr.Client;

namespace Ccr.Resources.Xa;

/// <summary>
/// What statements have left behind in the session that a <see cref="JoiningConnection"/> uses outside a transaction.
/// </summary>
/// <param name="connection">The driver's connection.</param>
/// <param name="keepsSettings">True if <see cref="LastingSettings"/> takes care of the settings.</param>
internal sealed partial class OwnSession(DbConnection connection, bool keepsSettings)
{
    private bool _hasNewTypes;
    private bool _hasState;
    private string? _lastSql;

    /// <summary>
    /// True if the session has settings, temporary tables or locks, which the session of a branch would not have.
    /// </summary>
    public bool HasState => _hasState
        || (_lastSql is { } sql && (TakesResource().IsMatch(sql) || (!keepsSettings && Sets().IsMatch(sql))));

    /// <summary>
    /// True if the connection was last opened only to test whether the database exists, or could not be opened.
    /// </summary>
    public bool WasProbed { get; set; }

    public void Opens() => WasProbed = true;

    public void Executes(string sql)
    {
        (_hasState, _lastSql) = (HasState, sql); // most sessions are closed after one statement, which is never parsed
        WasProbed &= sql == "SELECT 1";
        _hasNewTypes = _hasNewTypes || CreatesType().IsMatch(sql);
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

    [GeneratedRegex(
        @"(^|;|\*/|--.*\n)\s*CREATE\s+TEMP|\b(pg_(try_)?advisory_lock\w*|GET_LOCK)\s*\(", RegexOptions.IgnoreCase)]
    private static partial Regex TakesResource();

    [GeneratedRegex(
        @"(^|;|\*/|--.*\n)\s*(SET\s+(?!AUTOCOMMIT\b|LOCAL\b|TRANSACTION\b)|USE\s)", RegexOptions.IgnoreCase)]
    private static partial Regex Sets();

    [GeneratedRegex(@"\bCREATE\s+(TYPE|EXTENSION|DOMAIN)\s", RegexOptions.IgnoreCase)]
    private static partial Regex CreatesType();
}
