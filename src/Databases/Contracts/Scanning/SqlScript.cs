using System.Data;
using System.Data.Common;

namespace Ccr.Databases.Contracts.Scanning;

/// <summary>Any number of statements, with the scanner that reads them as their session will.</summary>
internal readonly record struct SqlScript(string Text, SqlScanner Scanner)
{
    /// <summary>Limits the time for literals within literals.</summary>
    private const int DynamicDepthMax = 3;

    public static SqlScript Empty { get; } = new("", StandardScanner.Instance);

    /// <summary>The first token of the first statement.</summary>
    public SqlCursor First => new(this);

    /// <summary>The SQL of a command or a batch. It is empty for anything else.</summary>
    public static string TextOf(object? statement) => statement switch
    {
        DbCommand command => TextOf(command.CommandType, command.CommandText),

        // A command may end with a comment.
        DbBatch batch =>
            string.Join("\n;", batch.BatchCommands.Select(one => TextOf(one.CommandType, one.CommandText))),
        _ => "",
    };

    public static string TextOf(CommandType type, string? text) => type switch
    {
        CommandType.StoredProcedure => $"CALL {text}()",
        CommandType.TableDirect => $"TABLE {text}",
        _ => text ?? "",
    };

    /// <summary>
    /// Leaves out the scanners for which the first statement has an unclosed quote. If the session reads the text like
    /// one of those, it executes nothing. At least one scanner remains.
    /// </summary>
    public static SqlScanner[] ScannersThatCanRun(string sql, SqlScanner[] scanners)
    {
        SqlScanner[] left = Array.FindAll(
            scanners, scanner => new SqlScript(sql, scanner).First.End.Previous.Kind != TokenKind.Unclosed);
        return left.Length > 0 ? left : scanners[0].Alone;
    }

    /// <summary>The tokens of a statement, and those within its literals if it executes them, as DO does.</summary>
    public static IEnumerable<SqlCursor> CodeOf(SqlCursor statement) =>
        TokensOf(statement, statement.Script.Scanner.ExecutesLiterals(statement) ? DynamicDepthMax : 0);

    /// <summary>False if no token can have this text. That spares most SQL a scan.</summary>
    public bool MayHave(string part) => Text.Contains(part, StringComparison.OrdinalIgnoreCase);

    /// <summary>True if a statement passes the test, which gets its first token.</summary>
    public bool Any(Func<SqlCursor, bool> test)
    {
        for (SqlCursor statement = First; !statement.IsAtEndOfText; statement.NextStatement())
        {
            if (test(statement))
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>True if the text is one statement, which begins with one of these words.</summary>
    public bool IsOnly(params ReadOnlySpan<string> verbs)
    {
        SqlCursor statement = First;
        if (!statement.IsAny(verbs))
        {
            return false;
        }

        statement.NextStatement();
        return statement.IsAtEndOfText;
    }

    /// <summary>The first token of each statement.</summary>
    public IEnumerable<SqlCursor> Statements()
    {
        for (SqlCursor statement = First; !statement.IsAtEndOfText; statement.NextStatement())
        {
            yield return statement;
        }
    }

    /// <summary>The tokens of the text, without the semicolons.</summary>
    public IEnumerable<SqlCursor> Tokens() => Tokens(depth: 0);

    /// <summary>The tokens of a routine's body, and those within its literals, which it may execute.</summary>
    public IEnumerable<SqlCursor> TokensOfBody() => Tokens(DynamicDepthMax);

    private static IEnumerable<SqlCursor> TokensOf(SqlCursor statement, int depth)
    {
        for (SqlCursor token = statement; !token.IsAtEnd; token.Advance())
        {
            yield return token;

            // Other languages than SQL put their strings in double quotes.
            if (depth > 0 && token is { Kind: TokenKind.Literal or TokenKind.QuotedName, Value: { } inner })
            {
                foreach (SqlCursor nested in (token.Script with { Text = inner }).Tokens(depth - 1))
                {
                    yield return nested;
                }
            }
        }
    }

    private IEnumerable<SqlCursor> Tokens(int depth)
    {
        for (SqlCursor part = First; !part.IsAtEndOfText; part.SkipSemicolons())
        {
            foreach (SqlCursor token in TokensOf(part, depth))
            {
                yield return token;
            }

            part = part.End;
        }
    }
}
