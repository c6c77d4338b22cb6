using System.Text.RegularExpressions;

namespace Ccr.Resources.Xa;

/// <content>Only a top-level statement can end a transaction block. Errors and procedures cannot.</content>
public sealed partial class PostgreSqlDialect
{
    bool ISessionDialect.EndsTransaction(string sql) =>
        EndingWord().IsMatch(sql) && EndingStatement().IsMatch(Nested().Replace(sql, " "));

    [GeneratedRegex("COMMIT|ROLLBACK|ABORT|END|PREPARE", RegexOptions.IgnoreCase)]
    private static partial Regex EndingWord();

    [GeneratedRegex(
        @"(^|;)\s*(COMMIT|ABORT|END|PREPARE\s+TRANSACTION|ROLLBACK(?!(\s+(WORK|TRANSACTION))?\s+TO\b))\b",
        RegexOptions.IgnoreCase)]
    private static partial Regex EndingStatement();

    /// <summary>Comments, literals, quoted names and the bodies of functions.</summary>
    [GeneratedRegex(
        """--[^\n]*|/\*.*?\*/|\bE'(\\.|''|[^'\\])*'|'[^']*'|"[^"]*"|(?<tag>\B\$([a-z_]\w*)?\$).*?\k<tag>"""
        + @"|\bBEGIN\s+ATOMIC\b.*?;\s*END\b",
        RegexOptions.IgnoreCase | RegexOptions.Singleline | RegexOptions.ExplicitCapture)]
    private static partial Regex Nested();
}
