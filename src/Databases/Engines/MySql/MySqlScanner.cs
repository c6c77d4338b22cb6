using System.Data.Common;
using System.Globalization;
using System.Text;
using Ccr.Databases.Contracts.Scanning;

namespace Ccr.Databases.Engines.MySql;

/// <summary>
/// Reads comments, literals and names by the rules of the lexers of MySQL and MariaDB (sql_lex.cc). A text in double
/// quotes is a <see cref="TokenKind.QuotedName"/> in each mode, because the grammar shows where a name must stand.
/// </summary>
/// <param name="isMariaDb">False for MySQL.</param>
/// <param name="version">The server's version as versioned comments write it: 101106 for 10.11.6.</param>
/// <param name="escapingQuotes">The quotes within which a backslash escapes the next character.</param>
internal sealed class MySqlScanner(bool isMariaDb, int version, string escapingQuotes) : SqlScanner
{
    private const string DefaultQuotes = "'\"", AnsiQuotes = "'";

    /// <summary>MariaDB skips the comments for these versions, which only MySQL has.</summary>
    private const int MySqlFrom = 50700, MySqlTo = 99999;

    /// <summary>Dumps use the next number for what no server may execute.</summary>
    private const int Newest = 999998;

    private static readonly MySqlScanner NewestMariaDb = new(true, Newest, DefaultQuotes);
    private static readonly MySqlScanner NewestMySql = new(false, Newest, DefaultQuotes);

    /// <summary>Reads the output of SHOW CREATE, whose literals have escapes in each mode.</summary>
    public static MySqlScanner ForDefinitions { get; } = new(true, Newest, AnsiQuotes);

    /// <summary>The scanners that may apply to a text. The first one is that of the default mode.</summary>
    /// <param name="sql">The text.</param>
    /// <param name="session">An open connection to the server, or null.</param>
    public static SqlScanner[] AllFor(string sql, DbConnection? session)
    {
        SqlScanner[] scanners = NewestMariaDb.Alone;
        if (sql.Contains("/*!", StringComparison.Ordinal) || sql.Contains("/*M!", StringComparison.Ordinal))
        {
            scanners = session is null ? [NewestMariaDb, NewestMySql] : [Of(session.ServerVersion, sqlMode: "")];
        }

        if (!sql.Contains(@"\'", StringComparison.Ordinal) && !sql.Contains("\\\"", StringComparison.Ordinal))
        {
            return scanners;
        }

        string[] modes = sql.Contains("\\\"", StringComparison.Ordinal)
            ? ["", "ANSI_QUOTES", "NO_BACKSLASH_ESCAPES"]
            : ["", "NO_BACKSLASH_ESCAPES"];
        return SqlScript.ScannersThatCanRun(
            sql, [.. scanners.Cast<MySqlScanner>().SelectMany(_ => modes, (one, mode) => one.InMode(mode))]);
    }

    public static MySqlScanner Of(string serverVersion, string sqlMode)
    {
        // MariaDB before 11 puts a prefix in front of its version, for old replicas.
        int start = serverVersion.StartsWith("5.5.5-", StringComparison.Ordinal) ? "5.5.5-".Length : 0;
        int version = serverVersion[start..].Split('.', '-').Take(3)
            .Aggregate(0, (major, part) => (major * 100) + NumberOf(part.AsSpan(0, CountDigits(part))));
        return new(serverVersion.Contains("MariaDB", StringComparison.OrdinalIgnoreCase), version, QuotesOf(sqlMode));
    }

    public override SqlToken Scan(string sql, SqlToken previous)
    {
        bool isInComment = previous.IsInComment;
        int start = SkipSpace(sql, previous.End, ref isInComment);
        SqlToken token = At(sql, start) switch
        {
            '\'' or '"' or '`' or '[' => QuotedAt(sql, start), // brackets are valid only in MariaDB's mode MSSQL
            '@' => VariableAt(sql, start),
            _ => WordOrSymbol(sql, start),
        };
        return token with { IsInComment = isInComment };
    }

    public override string? Unquote(ReadOnlySpan<char> token)
    {
        if (!escapingQuotes.Contains(token[0], StringComparison.Ordinal))
        {
            return base.Unquote(token);
        }

        StringBuilder text = new();
        for (int at = 1; at < token.Length - 1; at++)
        {
            if (token[at] != '\\')
            {
                text.Append(token[at] == token[0] ? token[++at] : token[at]);
            }
            else if (token[at + 1] is '%' or '_')
            {
                text.Append('\\'); // the backslash stays for LIKE
            }
            else
            {
                int control = "0bnrtZ".IndexOf(token[++at], StringComparison.Ordinal);
                text.Append(control < 0 ? token[at] : "\0\b\n\r\t\x1a"[control]);
            }
        }

        return text.ToString();
    }

    public override bool ExecutesLiterals(SqlCursor statement) =>
        statement.Is("PREPARE") || (statement.Is("EXECUTE") && statement.Next.Is("IMMEDIATE"));

    /// <summary>The server reads a statement after it has executed the last one, which may have set sql_mode.</summary>
    public override SqlCursor SkipStatement(SqlCursor statement)
    {
        SqlCursor end = statement.End;
        if (statement.Is("SET") && !statement.Next.Is("STATEMENT") && MySqlAssignment.ModeSetBy(statement) is { } mode)
        {
            end.Script = end.Script with { Scanner = InMode(mode) };
        }

        return end;
    }

    private static string QuotesOf(string sqlMode)
    {
        string[] modes = sqlMode.ToUpperInvariant().Split(',', StringSplitOptions.TrimEntries);
        if (modes.Contains("NO_BACKSLASH_ESCAPES"))
        {
            return "";
        }

        return modes.ContainsAny(["ANSI_QUOTES", "ANSI", "DB2", "MAXDB", "MSSQL", "ORACLE", "POSTGRESQL"])
            ? AnsiQuotes
            : DefaultQuotes;
    }

    private static int CountDigits(ReadOnlySpan<char> text)
    {
        int other = text.IndexOfAnyExceptInRange('0', '9');
        return other < 0 ? text.Length : other;
    }

    private static int NumberOf(ReadOnlySpan<char> digits) =>
        int.TryParse(digits, CultureInfo.InvariantCulture, out int number) ? number : 0;

    private MySqlScanner InMode(string sqlMode) => new(isMariaDb, version, QuotesOf(sqlMode));

    private SqlToken QuotedAt(string sql, int start) => Quoted(
        sql, start, sql[start] == '\'' ? TokenKind.Literal : TokenKind.QuotedName,
        escapingQuotes.Contains(sql[start], StringComparison.Ordinal));

    /// <summary>Scans @name, @'name' and @@session.name.</summary>
    private SqlToken VariableAt(string sql, int start)
    {
        int end = At(sql, start + 1) == '@' ? start + 2 : start + 1;
        while (IsInWord(At(sql, end)) || At(sql, end) == '.')
        {
            end++;
        }

        if (At(sql, end) is not ('\'' or '"' or '`') || sql[end - 1] is not ('@' or '.'))
        {
            return new(TokenKind.Variable, start, end);
        }

        SqlToken name = QuotedAt(sql, end);
        return new(name.Kind == TokenKind.Unclosed ? TokenKind.Unclosed : TokenKind.Variable, start, name.End);
    }

    private int SkipSpace(string sql, int at, ref bool isInComment)
    {
        while (at < sql.Length)
        {
            if (IsSpace(sql[at]))
            {
                at++;
            }
            else if (sql[at] == '#'
                || (sql[at] == '-' && At(sql, at + 1) == '-' && At(sql, at + 2) is <= ' ' or '\x7f'))
            {
                at = EndOfLine(sql, at, "\n");
            }
            else if (sql[at] == '/' && At(sql, at + 1) == '*')
            {
                at = SkipComment(sql, at, ref isInComment);
            }
            else if (isInComment && sql[at] == '*' && At(sql, at + 1) == '/')
            {
                (at, isInComment) = (at + 2, false);
            }
            else
            {
                break;
            }
        }

        return at;
    }

    /// <summary>Skips a block comment, or only its start if this server executes the contents.</summary>
    private int SkipComment(string sql, int start, ref bool isInComment)
    {
        bool isForMariaDb = isMariaDb && At(sql, start + 2) == 'M';
        int code = start + (isForMariaDb ? 4 : 3);
        if (At(sql, code - 1) != '!')
        {
            return EndOfComment(sql, start, depthMax: 1);
        }

        int digits = CountDigits(sql.AsSpan(code, Math.Min(6, sql.Length - code))) switch
        {
            < 5 => 0,
            6 when isMariaDb || IsSpace(At(sql, code + 6)) => 6,
            _ => 5,
        };
        int needed = NumberOf(sql.AsSpan(code, digits));
        if (needed > version || (isMariaDb && !isForMariaDb && needed is >= MySqlFrom and <= MySqlTo))
        {
            return EndOfComment(sql, start, depthMax: 2);
        }

        isInComment = true;
        return code + digits;
    }
}
