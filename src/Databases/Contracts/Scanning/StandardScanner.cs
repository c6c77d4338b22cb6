namespace Ccr.Databases.Contracts.Scanning;

/// <summary>
/// The scanner for an engine that Ccr does not know. It has the quotes and comments of standard SQL, and those that
/// several engines add: `name`, $tag$text$tag$ and q'[text]'.
/// </summary>
internal sealed class StandardScanner : SqlScanner
{
    public static StandardScanner Instance { get; } = new();

    public override SqlToken Scan(string sql, SqlToken previous)
    {
        int start = EndOfSpace(sql, previous.End, "\n\r", depthMax: 1);
        return At(sql, start) switch
        {
            '\'' => Quoted(sql, start, TokenKind.Literal),
            '"' or '`' => Quoted(sql, start, TokenKind.QuotedName),
            '$' => DollarQuoted(sql, start),
            'q' or 'Q' when At(sql, start + 1) == '\'' && start + 2 < sql.Length =>
                Delimited(sql, start, start + 3, [CounterpartOf(sql[start + 2]), '\'']),
            _ => WordOrSymbol(sql, start),
        };
    }

    public override string? Unquote(ReadOnlySpan<char> token) => token[0] switch
    {
        '$' => DollarBody(token),
        'q' or 'Q' => token[3..^2].ToString(),
        _ => base.Unquote(token),
    };

    private static char CounterpartOf(char open) => open switch
    {
        '(' => ')',
        '[' => ']',
        '{' => '}',
        '<' => '>',
        _ => open,
    };
}
