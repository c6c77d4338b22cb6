using System.Text.RegularExpressions;

namespace Ccr.Resources.Xa;

/// <summary>
/// Finds the statements that end a transaction in SQLite, and in an engine that Ccr does not know. It does not look
/// past the start of a routine's body, because each engine ends one in its own way. What it misses there,
/// <see cref="LocalSession.CheckAsync"/> finds afterwards.
/// </summary>
internal static partial class StandardSql
{
    private const RegexOptions Options = RegexOptions.IgnoreCase | RegexOptions.CultureInvariant
        | RegexOptions.ExplicitCapture | RegexOptions.IgnorePatternWhitespace;

    public static bool EndsTransaction(string sql)
    {
        if (!Keyword().IsMatch(sql))
        {
            return false;
        }

        // A quoted name stays a word, because it may be that of a savepoint.
        string code =
            OutsideStatements.Quoted().Replace(sql, static text => text.ValueSpan[0] is '-' or '/' ? " " : " _ ");
        code = Body().Match(code) is { Success: true } body ? code[..body.Index] : code;
        return Ending().Matches(code)
            .Any(one => !one.Groups["end"].Success || !Block().IsMatch(code.AsSpan(0, one.Index)));
    }

    [GeneratedRegex(@"\b(COMMIT|ROLLBACK|END)\b", Options)]
    private static partial Regex Keyword();

    [GeneratedRegex(@"\b(CREATE|ALTER)\b[^;(]*?\b(PROC|PROCEDURE|FUNCTION|TRIGGER|PACKAGE|EVENT)\b | \$\w*\$", Options)]
    private static partial Regex Body();

    /// <summary>After the start of a block, END closes that block.</summary>
    [GeneratedRegex(@"\bBEGIN\b(?!\s*(;|(WORK|TRANSACTION|DEFERRED|IMMEDIATE|EXCLUSIVE)\b))", Options)]
    private static partial Regex Block();

    [GeneratedRegex(
        @"(^|;)\s*(COMMIT\b | (ROLLBACK|(?<end>END))(\s+(WORK|TRANSACTION))?(?=\s*(;|$)|\s+AND\b))", Options)]
    private static partial Regex Ending();
}
