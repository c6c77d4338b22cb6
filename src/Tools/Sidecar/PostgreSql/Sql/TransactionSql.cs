using System.Data;
using Ccr.Databases.Contracts.Scanning;

namespace Ccr.Sidecar;

/// <summary>Reads the statements that begin, change and end a transaction.</summary>
internal static class TransactionSql
{
    /// <summary>The words begin after the statement's keywords.</summary>
    public static SqlStatement ReadBegin(SqlCursor words, string tag)
    {
        words.Take("WORK", "TRANSACTION");
        return ReadModes(words, new(SqlKind.Begin, tag));
    }

    public static SqlStatement ReadEnding(SqlCursor words)
    {
        SqlStatement end = words.Take("COMMIT") || words.Take("END") ? new(SqlKind.Commit, "COMMIT")
            : words.Take("ROLLBACK") || words.Take("ABORT") ? new(SqlKind.Rollback, "ROLLBACK")
            : SqlStatement.Ending;
        words.Take("WORK", "TRANSACTION");
        bool hasAnd = words.Take("AND"), chains = hasAnd && !words.Take("NO");
        return (!hasAnd || words.Take("CHAIN")) && words.IsAtEnd ? end with { Chains = chains } : SqlStatement.Ending;
    }

    public static SqlStatement ReadModes(SqlCursor words, SqlStatement statement)
    {
        while (!words.IsAtEnd)
        {
            bool isKnown;
            if (words.Take("ISOLATION"))
            {
                IsolationLevel? asked = words.Take("LEVEL") ? ReadLevel(ref words) : null;
                statement = statement with { Level = asked ?? statement.Level };
                isKnown = asked is not null;
            }
            else if (words.Take("READ"))
            {
                statement = statement with { IsReadOnly = words.Take("ONLY") };
                isKnown = statement.IsReadOnly || words.Take("WRITE");
            }
            else
            {
                isKnown = words.Take("NOT") ? words.Take("DEFERRABLE") : words.Take("DEFERRABLE") || words.Take(",");
            }

            if (!isKnown)
            {
                return SqlStatement.Reject(
                    SqlStatement.EndsTransaction,
                    "A transaction mode in this SQL is not valid, and the SQL was not sent.");
            }
        }

        return statement;
    }

    private static IsolationLevel? ReadLevel(ref SqlCursor words) =>
        words.Take("SERIALIZABLE") ? IsolationLevel.Serializable
        : words.Take("REPEATABLE") ? (words.Take("READ") ? IsolationLevel.RepeatableRead : null)
        : words.Take("READ") && (words.Take("COMMITTED") || words.Take("UNCOMMITTED")) ? IsolationLevel.ReadCommitted
        : null;
}
