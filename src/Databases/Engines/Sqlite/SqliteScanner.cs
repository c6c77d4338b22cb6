using Ccr.Databases.Contracts.Scanning;

namespace Ccr.Databases.Engines.Sqlite;

/// <summary>Reads comments, literals and names by the rules of SQLite's tokenizer.</summary>
internal sealed class SqliteScanner : SqlScanner
{
    public static SqliteScanner Instance { get; } = new();

    public override SqlToken Scan(string sql, SqlToken previous)
    {
        int start = EndOfSpace(sql, previous.End, "\n", depthMax: 1);
        return At(sql, start) switch
        {
            '\'' => Quoted(sql, start, TokenKind.Literal),

            // A name in brackets ends at the first one. Doubling it is an error of syntax, so the same rule serves.
            '"' or '`' or '[' => Quoted(sql, start, TokenKind.QuotedName),
            '$' or '@' or ':' => new(TokenKind.Variable, start, EndOfWord(sql, start + 1)),
            _ => WordOrSymbol(sql, start),
        };
    }
}
