using System.Data;
using System.Data.Common;
using System.Text.RegularExpressions;
using Ccr.Client;

namespace Ccr.Resources.Xa;

/// <summary>How an engine makes a session read-only.</summary>
/// <param name="Begin">Makes the session read-only. It is executed outside a transaction.</param>
/// <param name="End">Makes the session writable again.</param>
/// <param name="InTransaction">
/// Makes an open transaction read-only. Null if Begin must run before the transaction.
/// </param>
internal sealed record ReadOnlySql(string Begin, string End, string? InTransaction);

/// <summary>
/// Applies <see cref="EscapedWrites"/> to the statements of one connection outside any branch. If the text does not
/// show whether a statement writes, the database decides: the statement runs in a read-only session.
/// </summary>
internal sealed partial class OutsideStatements(XaDatabase database, DbConnection session)
{
    private const RegexOptions Options = RegexOptions.IgnoreCase | RegexOptions.ExplicitCapture;
    private const string Start = @"(^|;)[\s(]*";
    private const string Verbs = "(INSERT|UPDATE|DELETE|MERGE|REPLACE|TRUNCATE|CREATE|ALTER|DROP|GRANT|REVOKE)";

    private bool _isReadOnly;

    private ReadOnlySql? ReadOnly => database.Engine.ReadOnly;

    /// <summary>
    /// Rejects a write that a task of a failed attempt makes in another scope's branch. Such a task can reach the
    /// retry's branch through a connection that both attempts share. That session cannot be made read-only for one
    /// statement.
    /// </summary>
    public static ValueTask CheckInScopeAsync(string database, IDriverStatement statement, bool callsRoutine) =>
        EscapedWrites.AreWatched && CodeOf(statement) is var code
        && (callsRoutine || MayWrite(statement, code) || OtherCall().IsMatch(code))
            ? EscapedWrites.CheckAsync(database)
            : default;

    /// <summary>True for SQL that writes, false for a query or a setting, and null if the text does not tell.</summary>
    public static bool? Writes(string sql) => Quoted().Replace(sql, " ") is var code && WritingStatement().IsMatch(code)
        ? true
        : WritingWord().IsMatch(code) || OtherThanQuery().IsMatch(code) ? null : false;

    /// <summary>Called before a statement, while that statement has exclusive use of the session.</summary>
    public async ValueTask BeforeStatementAsync(
        IDriverStatement statement, bool callsRoutine, DbTransaction? transaction, bool blocks)
    {
        string? text = EscapedWrites.AreWatched ? CodeOf(statement) : null;
        await (transaction is null ? EndReadOnlyAsync(blocks) : Task.CompletedTask).ConfigureAwait(false);
        if (text is null)
        {
            return;
        }

        // Whether a backslash escapes a quote depends on the engine and its settings.
        bool isClear = !statement.Text.Contains(@"\'", StringComparison.Ordinal);
        bool mayWrite = MayWrite(statement, text);
        bool needsGuard = mayWrite || callsRoutine || !isClear || OtherCall().IsMatch(text);
        if ((isClear && WritingStatement().IsMatch(text)) || (mayWrite && ReadOnly is null)
            || ReadWrite().IsMatch(text) || (needsGuard && Ending().IsMatch(isClear ? text : statement.Text)))
        {
            await EscapedWrites.CheckAsync(database.Name).ConfigureAwait(false);
            return;
        }

        if (ReadOnly is { } sql && (needsGuard || (sql.InTransaction is null && Beginning().IsMatch(text)))
            && await EscapedWrites.AreForbiddenAsync(database.Name).ConfigureAwait(false))
        {
            await ExecuteAsync(transaction is null ? sql.Begin : sql.InTransaction, blocks).ConfigureAwait(false);
            _isReadOnly |= transaction is null;
        }
    }

    /// <summary>Called before the application begins a transaction on the connection.</summary>
    public async Task BeforeTransactionAsync(bool blocks)
    {
        bool isWatched = EscapedWrites.AreWatched;
        await EndReadOnlyAsync(blocks).ConfigureAwait(false);
        if (isWatched && ReadOnly is { InTransaction: null } sql
            && await EscapedWrites.AreForbiddenAsync(database.Name).ConfigureAwait(false))
        {
            await ExecuteAsync(sql.Begin, blocks).ConfigureAwait(false);
            _isReadOnly = true;
        }
    }

    /// <summary>Called before the connection is closed.</summary>
    public async Task BeforeCloseAsync(bool blocks)
    {
        try
        {
            await EndReadOnlyAsync(blocks).ConfigureAwait(false);
        }
        catch (Exception e) when (XaDialect.IsOfDriver(e))
        {
            // The connection is broken, or has an open reader. The driver resets it.
        }
    }

    private static string CodeOf(IDriverStatement statement) => Quoted().Replace(statement.Text, " ");

    private static bool MayWrite(IDriverStatement statement, string code) =>
        statement is DbCommand { CommandType: CommandType.StoredProcedure }
        || WritingWord().IsMatch(code) || OtherThanQuery().IsMatch(code);

    /// <summary>A function's call in a statement that is no query.</summary>
    [GeneratedRegex($@"{Start}(SET|VALUES|EXPLAIN|DECLARE)\b[^;]*\w\s*\(", Options)]
    private static partial Regex OtherCall();

    [GeneratedRegex($@"{Start}(BEGIN|START)\b", Options)]
    private static partial Regex Beginning();

    /// <summary>Matches a statement that would end the read-only transaction.</summary>
    [GeneratedRegex($@"{Start}(COMMIT|ROLLBACK|END|ABORT)\b", Options)]
    private static partial Regex Ending();

    [GeneratedRegex(@"\bREAD\s+WRITE\b", Options)]
    private static partial Regex ReadWrite();

    /// <summary>Comments, literals and quoted names.</summary>
    [GeneratedRegex("""--[^\n]*|/\*(?!!).*?\*/|'[^']*'|"[^"]*"|`[^`]*`|\[\w+\]""", Options | RegexOptions.Singleline)]
    internal static partial Regex Quoted();

    [GeneratedRegex($@"{Start}{Verbs}\b", Options)]
    private static partial Regex WritingStatement();

    /// <summary>Matches a keyword of a write, except in a name, a function call or a locking clause.</summary>
    [GeneratedRegex($@"(?<![.@:]|\b(FOR|KEY|SHOW)\s+)\b({Verbs}\b(?!\s*\()|(INTO|EXEC|EXECUTE)\b)", Options)]
    private static partial Regex WritingWord();

    [GeneratedRegex(
        $@"{Start}(?!(SELECT|WITH|VALUES|TABLE|SHOW|DESCRIBE|EXPLAIN|PRAGMA|SET|RESET|USE|DECLARE|FETCH|CLOSE|LISTEN"
        + @"|BEGIN|START|SAVEPOINT|RELEASE|COMMIT|ROLLBACK)\b)\w",
        Options)]
    private static partial Regex OtherThanQuery();

    private Task EndReadOnlyAsync(bool blocks) =>
        Interlocked.Exchange(ref _isReadOnly, false) ? ExecuteAsync(ReadOnly!.End, blocks) : Task.CompletedTask;

    private Task ExecuteAsync(string? sql, bool blocks) =>
        sql is null ? Task.CompletedTask : Sql.ExecuteAsync(session, sql, CancellationToken.None, blocks);
}
