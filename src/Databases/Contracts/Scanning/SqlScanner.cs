namespace Ccr.Databases.Contracts.Scanning;

/// <summary>
/// Splits SQL into tokens, by the rules of one engine's lexer and in linear time. It does not check the syntax. No
/// other code knows how that engine writes literals, quoted names and comments.
/// </summary>
internal abstract class SqlScanner
{
    /// <summary>A list of only this scanner, for the usual text that no setting of the session affects.</summary>
    public SqlScanner[] Alone => field ??= [this];

    /// <summary>Returns the token after <paramref name="previous"/>, which is the default value at the start.</summary>
    public abstract SqlToken Scan(string sql, SqlToken previous);

    /// <summary>The contents of a literal or a quoted name. Null if they depend on the server's encoding.</summary>
    public virtual string? Unquote(ReadOnlySpan<char> token)
    {
        char close = token[^1];
        return token[1..^1].ToString().Replace($"{close}{close}", $"{close}", StringComparison.Ordinal);
    }

    /// <summary>Moves from a statement's first token to the semicolon that ends it, or to the text's end.</summary>
    public virtual SqlCursor SkipStatement(SqlCursor statement) => statement.End;

    /// <summary>True for a statement whose literals are code, which it executes or prepares.</summary>
    public virtual bool ExecutesLiterals(SqlCursor statement) => statement.IsAny("DO", "EXEC", "EXECUTE");

    protected static char At(string sql, int index) => index < sql.Length ? sql[index] : '\0';

    protected static bool IsSpace(char one) => one is ' ' or (>= '\t' and <= '\r');

    protected static bool IsLetter(char one) => char.IsAsciiLetter(one) || one == '_' || !char.IsAscii(one);

    protected static bool IsInWord(char one) => IsLetter(one) || char.IsAsciiDigit(one) || one == '$';

    protected static int EndOfWord(string sql, int at)
    {
        while (at < sql.Length && IsInWord(sql[at]))
        {
            at++;
        }

        return at;
    }

    /// <summary>Returns the index of the first of these characters, or the text's length.</summary>
    protected static int EndOfLine(string sql, int at, ReadOnlySpan<char> breaks)
    {
        int length = sql.AsSpan(at).IndexOfAny(breaks);
        return length < 0 ? sql.Length : at + length;
    }

    /// <summary>Skips a block comment, within which comments nest up to <paramref name="depthMax"/> levels.</summary>
    protected static int EndOfComment(string sql, int at, int depthMax)
    {
        int depth = 0;
        do
        {
            if (depth < depthMax && sql[at] == '/' && At(sql, at + 1) == '*')
            {
                (depth, at) = (depth + 1, at + 2);
            }
            else if (sql[at] == '*' && At(sql, at + 1) == '/')
            {
                (depth, at) = (depth - 1, at + 2);
            }
            else
            {
                at++;
            }
        }
        while (depth > 0 && at < sql.Length);
        return at;
    }

    /// <summary>Scans from the opening quote at <paramref name="start"/>. A doubled quote stands for itself.</summary>
    protected static SqlToken Quoted(string sql, int start, TokenKind kind, bool hasEscapes = false)
    {
        char close = sql[start] == '[' ? ']' : sql[start];
        for (int at = start + 1; at < sql.Length; at += 2)
        {
            at = EndOfLine(sql, at, [close, hasEscapes ? '\\' : close]);
            if (At(sql, at) == close && At(sql, at + 1) != close)
            {
                return new(kind, start, at + 1);
            }
        }

        return new(TokenKind.Unclosed, start, sql.Length);
    }

    /// <summary>Scans a literal whose body begins at <paramref name="body"/>, and has no escapes.</summary>
    protected static SqlToken Delimited(string sql, int start, int body, ReadOnlySpan<char> close)
    {
        int length = sql.AsSpan(body).IndexOf(close);
        return length < 0
            ? new(TokenKind.Unclosed, start, sql.Length)
            : new(TokenKind.Literal, start, body + length + close.Length);
    }

    /// <summary>Scans $tag$ ... $tag$, or else a parameter such as $1.</summary>
    protected static SqlToken DollarQuoted(string sql, int start)
    {
        int end = start + 1;
        bool isNumber = char.IsAsciiDigit(At(sql, end));
        while (char.IsAsciiDigit(At(sql, end)) || (!isNumber && IsLetter(At(sql, end))))
        {
            end++;
        }

        // A tag has no dollar sign, so partial matches cannot overlap, and the search is linear.
        return !isNumber && At(sql, end) == '$'
            ? Delimited(sql, start, end + 1, sql.AsSpan(start..(end + 1)))
            : new(TokenKind.Variable, start, end);
    }

    protected static string DollarBody(ReadOnlySpan<char> token)
    {
        int tag = token[1..].IndexOf('$') + 2;
        return token[tag..^tag].ToString();
    }

    protected static SqlToken WordOrSymbol(string sql, int start)
    {
        if (start == sql.Length)
        {
            return new(TokenKind.None, start, start);
        }

        if (IsInWord(sql[start]))
        {
            return new(TokenKind.Word, start, EndOfWord(sql, start));
        }

        return new(TokenKind.Symbol, start, start + (sql[start] == ':' && At(sql, start + 1) is ':' or '=' ? 2 : 1));
    }

    /// <summary>Skips white space, -- up to one of the line breaks, and block comments.</summary>
    protected static int EndOfSpace(string sql, int at, ReadOnlySpan<char> breaks, int depthMax)
    {
        while (at < sql.Length)
        {
            if (IsSpace(sql[at]))
            {
                at++;
            }
            else if (sql[at] == '-' && At(sql, at + 1) == '-')
            {
                at = EndOfLine(sql, at, breaks);
            }
            else if (depthMax > 0 && sql[at] == '/' && At(sql, at + 1) == '*')
            {
                at = EndOfComment(sql, at, depthMax);
            }
            else
            {
                break;
            }
        }

        return at;
    }
}
