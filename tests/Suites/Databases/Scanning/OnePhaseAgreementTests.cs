using Ccr.Databases.Contracts.Scanning;
using Ccr.Databases.Engines.Sqlite;
using Ccr.Databases.Engines.SqlServer;
using Microsoft.Data.Sqlite;
using Microsoft.SqlServer.TransactSql.ScriptDom;

namespace Ccr.Databases.Tests.Scanning;

/// <summary>Ccr reads generated SQL as SQLite does, and as Microsoft's parser of Transact-SQL does.</summary>
public sealed class OnePhaseAgreementTests
{
    private static readonly string[] Marks =
        ["'", "''", "\\", "\"", "`", "[", "]", "/*", "*/", "/* */", "/*/", "--", "\n", "\r", "$$", "#", "x", " "];

    [Fact]
    public void With_SQLite_on_endings_and_writes()
    {
        using SqliteConnection session = new("Data Source=:memory:");
        session.Open();
        session.Execute("CREATE TABLE t (n text)");
        SqlGenerator generator = new(TestSeed.Random(138))
        {
            Literals = ["'°'"],
            Names = ["\"a°\"", "`a°`", "[a°]"],
            Spaces = [" ", " ", "\r\n", "/*°*/", "--°\n"],
            Noise = [.. Marks, "; COMMIT;", "; INSERT INTO t VALUES (1);"],
        };
        Agreement agreement = new();
        for (int round = 0; round < 1_000; round++)
        {
            string text = generator.Script(
                ["SELECT §", "SELECT §,~§ AS ¤", "SELECT CASE WHEN 1 THEN §~END"],
                ["COMMIT", "END", "INSERT~INTO t VALUES (§)", "WITH ¤ AS (SELECT 1) INSERT INTO t SELECT 1"]);
            SqlScript sql = new(text, SqliteScanner.Instance);
            session.Execute("DELETE FROM t; BEGIN");
            bool hasRun = Record.Exception(() => RunAll(session, text)) is null;
            bool hasWritten = session.ExecuteScalar<int>("SELECT count(*) FROM t") > 0;
            bool hasEnded = Record.Exception(() => session.Execute("ROLLBACK")) is not null;
            if (hasRun)
            {
                agreement.Compare("ends", hasEnded, StandardSql.EndsTransaction(sql), text);
                agreement.Compare("writes", hasWritten, SqlVerbs.Writes(sql) != false, text);
            }
        }

        agreement.AssertCovers(questions: 2);
    }

    [Fact]
    public void With_the_parser_of_SQL_Server_on_keywords()
    {
        SqlGenerator generator = new(TestSeed.Random(139))
        {
            Literals = ["'°'", "N'°'"],
            Names = ["\"a°\"", "[a°]", "#commit", "@commit"],
            Spaces = [" ", " ", "\r\n", "/*°*/", "/*°/*°*/°*/", "--°\n"],
            Noise = [.. Marks, " COMMIT "],
        };
        TSql160Parser parser = new(initialQuotedIdentifiers: true);
        Agreement agreement = new();
        for (int round = 0; round < 1_000; round++)
        {
            string text = generator.Script(["SELECT §", "SELECT §,~¤"], ["COMMIT"]);
            IList<TSqlParserToken> tokens = parser.GetTokenStream(new StringReader(text), out IList<ParseError> errors);
            if (errors.Count == 0)
            {
                agreement.Compare(
                    "commits", tokens.Any(one => one.TokenType == TSqlTokenType.Commit),
                    new SqlScript(text, SqlServerScanner.Instance).Tokens().Any(one => one.Is("COMMIT")), text);
            }
        }

        agreement.AssertCovers(questions: 1);
    }

    /// <summary>ExecuteNonQuery would hide the error of a statement that follows a query.</summary>
    private static void RunAll(SqliteConnection session, string sql)
    {
        using SqliteCommand command = new(sql, session);
        using SqliteDataReader reader = command.ExecuteReader();
        while (reader.NextResult())
        {
            // Each step executes the statements up to the next query.
        }
    }
}
