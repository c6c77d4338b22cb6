using System.Text.RegularExpressions;
using Ccr.Databases.Contracts.Scanning;

namespace Ccr.Resources.Xa;

/// <summary>
/// Finds the statements that end a transaction in SQLite, and in an engine that Ccr does not know. It does not look
/// past the start of a routine's body, because each engine ends one in its own way. What it misses there,
/// <see cref="LocalSession.CheckAsync"/> finds afterwards.
/// </summary>
internal static partial class StandardSql
{
    /// <summary>Some engines commit before DDL, and a routine may.</summary>
    private static readonly string[] Committing =
        ["COMMIT", "CALL", "EXEC", "EXECUTE", "sp_executesql", "CREATE", "ALTER", "DROP", "TRUNCATE"];

    public static bool EndsTransaction(SqlScript sql)
    {
        if (!sql.MayHave("COMMIT") && !sql.MayHave("ROLLBACK") && !sql.MayHave("END"))
        {
            return false;
        }

        bool isInBlock = false; // END then closes that block
        foreach (SqlCursor statement in sql.Statements())
        {
            if (DefinesRoutine(statement))
            {
                return false;
            }

            SqlCursor words = statement;
            if (words.Take("ROLLBACK") || (!isInBlock && words.Take("END")))
            {
                words.Take("WORK", "TRANSACTION");
                if (words.IsAtEnd || words.Is("AND"))
                {
                    return true;
                }
            }
            else if (words.Is("COMMIT"))
            {
                return true;
            }

            isInBlock = isInBlock || SqlScript.CodeOf(statement).Any(BeginsBlock);
        }

        return false;
    }

    /// <summary>An unknown engine may have quotes that mislead the scanner, so there each word counts.</summary>
    public static bool MayCommit(SqlScript sql) => sql.Scanner is StandardScanner
        ? Word().Matches(sql.Text).Any(static word => Committing.Contains(word.Value, StringComparer.OrdinalIgnoreCase))
        : sql.Tokens().Any(static token => token.IsAny(Committing));

    [GeneratedRegex(@"\w+")]
    private static partial Regex Word();

    private static bool DefinesRoutine(SqlCursor words) => words.Take("CREATE", "ALTER", "RECREATE")
        && words.SkipTo("(", "PROC", "PROCEDURE", "FUNCTION", "TRIGGER", "PACKAGE", "EVENT") && !words.Is("(");

    private static bool BeginsBlock(SqlCursor words) => words.Take("BEGIN") && !words.IsAtEnd
        && !words.IsAny("WORK", "TRANSACTION", "DEFERRED", "IMMEDIATE", "EXCLUSIVE");
}
