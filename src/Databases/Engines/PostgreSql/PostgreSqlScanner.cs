using System.Text;
using Ccr.Databases.Contracts.Scanning;

namespace Ccr.Resources.Xa;

/// <summary>Reads comments, literals and names by the rules of PostgreSQL's lexer (scan.l).</summary>
internal sealed class PostgreSqlScanner : SqlScanner
{
    private const string LineBreaks = "\n\r";

    private static readonly PostgreSqlScanner Standard = new(true), Escaping = new(false);

    private readonly bool _hasStandardStrings;

    private PostgreSqlScanner(bool hasStandardStrings) => _hasStandardStrings = hasStandardStrings;

    /// <param name="hasStandardStrings">The session's standard_conforming_strings.</param>
    public static PostgreSqlScanner Of(bool hasStandardStrings) => hasStandardStrings ? Standard : Escaping;

    public override SqlToken Scan(string sql, SqlToken previous)
    {
        int start = EndOfSpace(sql, previous.End, LineBreaks, depthMax: int.MaxValue);
        bool isPrefix = At(sql, start + 1) == '\'';
        return At(sql, start) switch
        {
            '\'' => StringAt(sql, start, start, !_hasStandardStrings),
            'E' or 'e' when isPrefix => StringAt(sql, start, start + 1, hasEscapes: true),
            'B' or 'b' or 'X' or 'x' when isPrefix => StringAt(sql, start, start + 1, hasEscapes: false),
            '"' => Quoted(sql, start, TokenKind.QuotedName),
            '$' => DollarQuoted(sql, start),
            >= '0' and <= '9' => NumberAt(sql, start),
            _ => WordOrSymbol(sql, start),
        };
    }

    public override string? Unquote(ReadOnlySpan<char> token) => token[0] switch
    {
        '"' => base.Unquote(token),
        '$' => DollarBody(token),
        '\'' => Decode(token.ToString(), 0, !_hasStandardStrings),
        'E' or 'e' => Decode(token.ToString(), 1, hasEscapes: true),
        _ => null,
    };

    public override bool ExecutesLiterals(SqlCursor statement) => statement.Is("DO");

    /// <summary>The statements in a routine's BEGIN ATOMIC ... END are part of its definition.</summary>
    public override SqlCursor SkipStatement(SqlCursor statement)
    {
        int bodies = 0;
        while (true)
        {
            if (bodies > 0 && statement.Take("END"))
            {
                bodies--;
            }

            if (TakeStartOfBody(ref statement))
            {
                bodies++;
            }
            else
            {
                statement = statement.End;
                if (bodies == 0 || statement.IsAtEndOfText)
                {
                    return statement;
                }
            }

            statement.SkipSemicolons();
        }
    }

    private static bool TakeStartOfBody(ref SqlCursor statement)
    {
        bool isRoutine = statement.Take("CREATE") && (!statement.Take("OR") || statement.Take("REPLACE"))
            && statement.Take("FUNCTION", "PROCEDURE");
        while (isRoutine && statement.SkipTo("BEGIN"))
        {
            statement.Advance();
            if (statement.Take("ATOMIC"))
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Unlike a name, a number ends before a dollar quote.</summary>
    private static SqlToken NumberAt(string sql, int start)
    {
        int end = start;
        while (char.IsAsciiDigit(At(sql, end)))
        {
            end++;
        }

        return new(TokenKind.Word, start, end);
    }

    private static SqlToken StringAt(string sql, int start, int quote, bool hasEscapes)
    {
        SqlToken part = Quoted(sql, quote, TokenKind.Literal, hasEscapes);
        while (ContinuationAfter(sql, part.End) is { } next)
        {
            part = Quoted(sql, next, TokenKind.Literal, hasEscapes);
        }

        return part with { Start = start };
    }

    /// <summary>A quote on a later line continues a string, with its escapes. Returns that quote's index.</summary>
    private static int? ContinuationAfter(string sql, int end)
    {
        int next = EndOfSpace(sql, end, LineBreaks, depthMax: 0);
        return At(sql, next) == '\'' && sql.AsSpan(end..next).ContainsAny(LineBreaks) ? next : null;
    }

    private static string? Decode(string token, int quote, bool hasEscapes)
    {
        StringBuilder text = new();
        for (int at = quote + 1; at < token.Length - 1; at++)
        {
            if (token[at] == '\'' && token[at + 1] != '\'')
            {
                at = ContinuationAfter(token, at + 1)!.Value;
            }
            else if (token[at] == '\'')
            {
                text.Append(token[++at]);
            }
            else if (token[at] != '\\' || !hasEscapes)
            {
                text.Append(token[at]);
            }
            else if (token[++at] is (>= '0' and <= '7') or 'x' or 'u' or 'U' or 'v')
            {
                return null; // a number in the server's encoding; \v depends on the server's version
            }
            else
            {
                int control = "bfnrt".IndexOf(token[at], StringComparison.Ordinal);
                text.Append(control < 0 ? token[at] : "\b\f\n\r\t"[control]);
            }
        }

        return text.ToString();
    }
}
