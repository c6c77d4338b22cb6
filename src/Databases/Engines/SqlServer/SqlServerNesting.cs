using System.Text.RegularExpressions;

namespace Ccr.Resources.Xa;

/// <summary>
/// Follows @@TRANCOUNT through the application's batches, to find one that is certain to end the transaction. A COMMIT
/// or ROLLBACK after a condition passes, because error handlers that never run have them.
/// </summary>
/// <param name="depth">The nesting depth at the start.</param>
internal sealed partial class SqlServerNesting(int depth)
{
    private const RegexOptions Options = RegexOptions.IgnoreCase | RegexOptions.CultureInvariant
        | RegexOptions.ExplicitCapture | RegexOptions.IgnorePatternWhitespace;

    /// <summary>Words that start a statement. T-SQL needs no semicolon, so any other word names a savepoint.</summary>
    private const string Statements = "ALTER|BEGIN|COMMIT|CREATE|DECLARE|DELETE|DROP|END|EXEC|EXECUTE|IF|INSERT|MERGE"
        + "|PRINT|RAISERROR|RETURN|ROLLBACK|SAVE|SELECT|SET|TRUNCATE|UPDATE|USE|WHILE";

    private int _depth = depth;

    /// <summary>Call it once for each batch that is executed.</summary>
    public bool EndsTransaction(string sql)
    {
        if (!Keyword().IsMatch(sql))
        {
            return false;
        }

        string code = TextOrComment().Replace(sql, static text => text.ValueSpan[0] is '-' or '/' ? " " : " _ ");
        if (Routine().IsMatch(code))
        {
            return false;
        }

        (int before, bool isConditional) = (_depth, false);
        foreach (Match step in Step().Matches(code))
        {
            isConditional |= step.Groups["condition"].Success;
            if (step.Groups["begin"].Success)
            {
                _depth++;
            }
            else if (step.Groups["commit"].Success && (!isConditional || _depth > before))
            {
                _depth--;
            }

            if (_depth == 0 || (step.Groups["rollback"].Success && !isConditional))
            {
                return true;
            }
        }

        return false;
    }

    [GeneratedRegex(@"\b(COMMIT|ROLLBACK|TRAN|TRANSACTION)\b", Options)]
    private static partial Regex Keyword();

    /// <summary>Block comments nest.</summary>
    [GeneratedRegex(
        """
        '[^']*' | "[^"]*" | \[(?>[^\]]|\]\])*\] | --[^\r\n]*
        | /\*(?> /\*(?<open>) | \*/(?<-open>) | (?!\*/)[\s\S] )*\*/
        """,
        Options)]
    private static partial Regex TextOrComment();

    /// <summary>The body of a routine is the rest of its batch.</summary>
    [GeneratedRegex(@"^[\s;]*(CREATE(\s+OR\s+ALTER)?|ALTER)\s+(PROC|PROCEDURE|FUNCTION|TRIGGER)\b", Options)]
    private static partial Regex Routine();

    [GeneratedRegex(
        $"""
        (?<![\w@\#$])
        ( (?<condition>IF|WHILE|CATCH|GOTO)
        | (?<begin>BEGIN\s+(DISTRIBUTED\s+)?TRAN(SACTION)?)
        | (?<commit>COMMIT)
        | (?<rollback>ROLLBACK)(?!\s+TRAN(SACTION)?\s+(?!({Statements})\b)[\w@]) )\b
        """,
        Options)]
    private static partial Regex Step();
}
