using Ccr.Databases.Contracts.Scanning;

namespace Ccr.Resources.Xa;

/// <summary>
/// Follows @@TRANCOUNT through the application's batches, to find one that is certain to end the transaction. A COMMIT
/// or ROLLBACK after a condition passes, because error handlers that never run have them.
/// </summary>
/// <param name="depth">The nesting depth at the start.</param>
internal sealed class SqlServerNesting(int depth)
{
    /// <summary>Words that start a statement. T-SQL needs no semicolon, so any other word names a savepoint.</summary>
    private static readonly string[] Statements =
    [
        "ALTER", "BEGIN", "COMMIT", "CREATE", "DECLARE", "DELETE", "DROP", "END", "EXEC", "EXECUTE", "IF", "INSERT",
        "MERGE", "PRINT", "RAISERROR", "RETURN", "ROLLBACK", "SAVE", "SELECT", "SET", "TRUNCATE", "UPDATE", "USE",
        "WHILE",
    ];

    private int _depth = depth;

    /// <summary>Call it once for each batch that is executed.</summary>
    public bool EndsTransaction(SqlScript sql)
    {
        if (!(sql.MayHave("COMMIT") || sql.MayHave("ROLLBACK") || sql.MayHave("TRAN")) || DefinesRoutine(sql.First))
        {
            return false;
        }

        (int before, bool isConditional) = (_depth, false);
        foreach (SqlCursor token in sql.Tokens())
        {
            isConditional |= token.IsAny("IF", "WHILE", "CATCH", "GOTO");
            if (BeginsTransaction(token))
            {
                _depth++;
            }
            else if (token.Is("COMMIT") && (!isConditional || _depth > before))
            {
                _depth--;
            }

            if (_depth == 0 || (!isConditional && RollsBackAll(token)))
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>The body of a routine is the rest of its batch.</summary>
    private static bool DefinesRoutine(SqlCursor words) =>
        words.Take("CREATE", "ALTER") && (!words.Take("OR") || words.Take("ALTER"))
        && words.IsAny("PROC", "PROCEDURE", "FUNCTION", "TRIGGER");

    private static bool BeginsTransaction(SqlCursor words)
    {
        if (!words.Take("BEGIN"))
        {
            return false;
        }

        words.Take("DISTRIBUTED");
        return words.IsAny("TRAN", "TRANSACTION");
    }

    private static bool RollsBackAll(SqlCursor words) => words.Take("ROLLBACK")
        && !(words.Take("TRAN", "TRANSACTION") && (words.IsName || words.Kind == TokenKind.Variable)
            && !words.IsAny(Statements));
}
