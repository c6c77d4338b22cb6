using System.Data.Common;
using System.Text.RegularExpressions;

namespace Ccr.Resources.Xa;

// The statements that end a transaction. The server rejects most of them in an XA branch, but the application could
// catch that error and commit. In a read-only branch, the server executes them.
public sealed partial class MySqlDialect
{
    private const RegexOptions Options = RegexOptions.IgnoreCase | RegexOptions.CultureInvariant
        | RegexOptions.ExplicitCapture | RegexOptions.IgnorePatternWhitespace;

    /// <summary>These commit implicitly, or end the transaction, in every form.</summary>
    private const string Always =
        "COMMIT|START|STOP|ALTER|RENAME|TRUNCATE|GRANT|REVOKE|LOCK|OPTIMIZE|REPAIR|CHECK|FLUSH|INSTALL|UNINSTALL";

    bool ISessionDialect.EndsTransaction(DbConnection session, string sql) => EndsTransaction(sql);

    /// <summary>The body of a routine needs no rule, because its definition commits.</summary>
    internal static bool EndsTransaction(string sql) => MayEnd().IsMatch(sql) && Ending().IsMatch(CodeOf(sql));

    /// <summary>Removes literals, quoted names and comments. The server executes a versioned comment.</summary>
    private static string CodeOf(string sql) => MySqlSettings.TextOrComment().Replace(sql, static text =>
        Versioned().Match(text.Value) is { Success: true } start ? $" {CodeOf(text.Value[start.Length..^2])} " : " ");

    /// <summary>Spares ordinary SQL the removal of its literals and comments.</summary>
    [GeneratedRegex(
        $@"(^|[;/\n]|!\d*|FOR)\s*({Always}|ROLLBACK|XA|BEGIN|CREATE|DROP|ANALYZE|RESET|SET\s+PASSWORD)\b", Options)]
    private static partial Regex MayEnd();

    [GeneratedRegex(
        $"""
        (^|;)\s*(SET\s+STATEMENT\b[^;]*?\bFOR\s+)?
        ( ({Always})\b
        | ROLLBACK\b(?!(\s+WORK)?\s+TO\b)
        | XA\b(?!\s+RECOVER\b)
        | BEGIN(\s+WORK)?\s*(;|$)
        | CREATE\b(?!(\s+OR\s+REPLACE)?\s+TEMPORARY\s+TABLE\b)
        | DROP\b(?!\s+(TEMPORARY|PREPARE)\b)
        | ANALYZE(\s+(LOCAL|NO_WRITE_TO_BINLOG))?\s+TABLES?\b
        | RESET\b(?!\s+PERSIST\b)
        | SET\s+PASSWORD\s*(FOR\b|=\s*(PASSWORD\b|;|$)) )
        """,
        Options)]
    private static partial Regex Ending();

    [GeneratedRegex(@"^/\*M?!\d*(?=[\s\S]*\*/)", Options)]
    private static partial Regex Versioned();
}
