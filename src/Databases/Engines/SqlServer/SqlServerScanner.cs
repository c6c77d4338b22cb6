using Ccr.Databases.Contracts.Scanning;

namespace Ccr.Databases.Engines.SqlServer;

/// <summary>Reads comments, literals and names by the rules of Transact-SQL. Block comments nest.</summary>
internal sealed class SqlServerScanner : SqlScanner
{
    public static SqlServerScanner Instance { get; } = new();

    public override SqlToken Scan(string sql, SqlToken previous)
    {
        int start = EndOfSpace(sql, previous.End, "\n\r", depthMax: int.MaxValue);
        int end = start;
        while (IsInWord(At(sql, end)) || At(sql, end) is '@' or '#')
        {
            end++;
        }

        return At(sql, start) switch
        {
            '\'' => Quoted(sql, start, TokenKind.Literal),
            '"' or '[' => Quoted(sql, start, TokenKind.QuotedName),
            '@' => new(TokenKind.Variable, start, end),
            _ when end > start => new(TokenKind.Word, start, end),
            _ => WordOrSymbol(sql, start),
        };
    }
}
