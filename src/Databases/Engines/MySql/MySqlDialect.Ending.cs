using System.Data.Common;
using Ccr.Databases.Contracts.Scanning;
using Ccr.Databases.Engines.MySql;

namespace Ccr.Resources.Xa;

// The statements that end a transaction. The server rejects most of them in an XA branch, but the application could
// catch that error and commit. In a read-only branch, the server executes them.
public sealed partial class MySqlDialect
{
    /// <summary>These commit implicitly, or end the transaction, in every form.</summary>
    private static readonly string[] AlwaysEnding =
    [
        "COMMIT", "START", "STOP", "ALTER", "RENAME", "TRUNCATE", "GRANT", "REVOKE", "LOCK", "OPTIMIZE", "REPAIR",
        "CHECK", "FLUSH", "INSTALL", "UNINSTALL",
    ];

    SqlScanner[] ISessionDialect.ScannersFor(string sql, DbConnection? session) => MySqlScanner.AllFor(sql, session);

    /// <summary>The body of a routine needs no rule, because its definition commits.</summary>
    bool ISessionDialect.EndsTransaction(SqlScript sql) =>
        sql.Any(static statement => EndsTransaction(SqlVerbs.VerbOf(statement)));

    private static bool EndsTransaction(SqlCursor words)
    {
        if (words.Take("ROLLBACK"))
        {
            words.Take("WORK");
            return !words.Is("TO");
        }

        if (words.Take("BEGIN"))
        {
            words.Take("WORK");
            return words.IsAtEnd;
        }

        if (words.Take("CREATE"))
        {
            bool isValid = !words.Take("OR") || words.Take("REPLACE");
            return !(isValid && words.Take("TEMPORARY") && words.Is("TABLE"));
        }

        if (words.Take("ANALYZE"))
        {
            words.Take("LOCAL", "NO_WRITE_TO_BINLOG");
            return words.IsAny("TABLE", "TABLES");
        }

        if (words.Take("SET"))
        {
            // The parameter of a routine may be called "password" too.
            return words.Take("PASSWORD") && (words.IsAny("FOR", "TO") || (words.Take("=")
                && (words.Is("PASSWORD") || words.Kind is TokenKind.Literal or TokenKind.QuotedName)));
        }

        return words.IsAny(AlwaysEnding)
            || (words.Is("XA") && !words.Next.Is("RECOVER"))
            || (words.Is("DROP") && !words.Next.IsAny("TEMPORARY", "PREPARE"))
            || (words.Is("RESET") && !words.Next.Is("PERSIST"));
    }
}
