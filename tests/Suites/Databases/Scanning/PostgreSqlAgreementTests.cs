using Ccr.Databases.Contracts.Scanning;
using Ccr.Xa.Tests;
using Npgsql;

namespace Ccr.Databases.Tests.Scanning;

/// <summary>Ccr reads generated SQL as PostgreSQL does.</summary>
[Collection("PostgreSQL")]
[Trait("Category", "Integration")]
public sealed class PostgreSqlAgreementTests(PostgreSqlFixture db)
{
    private static readonly ISessionDialect Engine = PostgreSqlDialect.Instance;

    private static readonly string[] Marks =
    [
        "'", "''", "\\", "\\'", "\"", "/*", "*/", "/* */", "/*/", "--", "\n", "\r", "$$", "$a$", "$A$", "$\u00e9$",
        "$1", "x", " ", "BEGIN ATOMIC", "E'", "(", ")", "\\n",
    ];

    private static readonly string[] Queries =
    [
        "SELECT §", "SELECT §,~§", "SELECT 1 AS ¤", "SELECT 1 AS a$$", "SELECT 1 AS \u20ac$a$", "SELECT 2 *~3", "",
        "SELECT CASE WHEN true THEN §~END", "SELECT begin atomic FROM (SELECT 1 AS begin) s", "SELECT name'°'",
        "(SELECT replace(§, 'a', 'b'))", "SELECT s.update FROM (SELECT § AS \"update\") s",
    ];

    private static readonly string[] WithinTransactions =
    [
        "ROLLBACK~TO s", "rollback~work~to~savepoint s", "PREPARE~transaction~AS SELECT 1; DEALLOCATE transaction",
        "CREATE OR REPLACE FUNCTION f() RETURNS text BEGIN~ATOMIC SELECT CASE WHEN true THEN § END;~END",
        "CREATE OR~REPLACE PROCEDURE p() BEGIN ATOMIC~END", "CREATE OR REPLACE PROCEDURE p() BEGIN ATOMIC ;;~END",
        "CREATE OR REPLACE FUNCTION g() RETURNS int RETURN (SELECT begin atomic FROM (SELECT 1 AS begin) s)",
    ];

    private static readonly string[] Endings =
        ["COMMIT", "commit~work", "End", "ABORT", "ROLLBACK", "rollback~transaction", "COMMIT~AND~CHAIN"];

    private static readonly string[] Changes =
    [
        "INSERT~INTO t VALUES (§)", "WITH s AS (SELECT § AS n)~INSERT INTO t SELECT n FROM s",
        "WITH s AS (INSERT~INTO t VALUES (§) RETURNING 1) SELECT §", "SET~app.x~=~'set'",
        "set~session~\"app\"~.~X to 'set'", "SELECT §,~set_config~(~'app.x'~, 'set', false)",
        "SELECT pg_catalog.\"set_config\"($a$app.x$a$::text, 'set', true), §",
    ];

    [Theory]
    [InlineData("on")]
    [InlineData("off")]
    public async Task On_the_end_of_a_transaction(string standardStrings)
    {
        await using NpgsqlConnection session = await OpenAsync(standardStrings);
        using SimpleSession server = Connect(session, standardStrings, "endings");
        SqlGenerator generator = Generator(109, "; COMMIT", "; COMMIT; --", ";END");
        Agreement agreement = new();
        for (int round = 0; round < 1_500; round++)
        {
            string sql = generator.Script([.. Queries, .. WithinTransactions], Endings);
            server.Run("ROLLBACK");
            server.Run("DEALLOCATE ALL; BEGIN; SET LOCAL test.block = 'open'; SAVEPOINT s");
            if (server.Run(sql) is not null)
            {
                bool hasEnded = server.Run("SELECT current_setting('test.block')") is not ["open"];
                agreement.Compare("ends", hasEnded, Engine.EndsTransaction(ScriptOf(sql, session)), sql);
            }
        }

        agreement.AssertCovers(questions: 1);
    }

    [Theory]
    [InlineData("on")]
    [InlineData("off")]
    public async Task On_writes_and_settings(string standardStrings)
    {
        await using NpgsqlConnection session = await OpenAsync(standardStrings);
        using SimpleSession server = Connect(session, standardStrings, "writes");
        server.Run("CREATE TABLE t (n text)");
        SqlGenerator generator = Generator(
            134, "; INSERT INTO t VALUES (1);", "; SET app.x = set;", "; SELECT set_config($$app.x$$, $$set$$, true);");
        Agreement agreement = new();
        for (int round = 0; round < 1_500; round++)
        {
            string sql = generator.Script(Queries, Changes);
            server.Run("ROLLBACK");
            server.Run("BEGIN; SET app.x = ''");
            if (server.Run(sql) is not null)
            {
                bool hasWritten = server.Run("SELECT FROM t") is [_, ..];
                using NpgsqlCommand command = new(sql);
                SettingEffects? effects = Engine.SessionSettings!.EffectsOf(command, ScriptOf(sql, session));
                agreement.Compare("writes", hasWritten, SqlVerbs.Writes(ScriptOf(sql, session)) != false, sql);
                agreement.Compare(
                    "sets", server.Run("SHOW app.x") is ["set"], effects?.Names.Contains("app.x") == true, sql);
                Assert.NotEqual(!hasWritten, SqlVerbs.Writes(sql, Engine.ScannersFor(sql, session: null)));
            }
        }

        agreement.AssertCovers(questions: 2);
    }

    [Theory]
    [InlineData("on")]
    [InlineData("off")]
    public async Task On_the_values_of_literals(string standardStrings)
    {
        await using NpgsqlConnection session = await OpenAsync(standardStrings);
        using SimpleSession server = Connect(session, standardStrings, "literals");
        SqlGenerator generator = Generator(135);
        int compared = 0;
        for (int round = 0; round < 1_000; round++)
        {
            string sql = generator.Expand("SELECT ~§~");
            SqlCursor literal = ScriptOf(sql, session).First.Next;
            if (literal is { Kind: TokenKind.Literal, Next.IsAtEndOfText: true, Value: { } value }
                && server.Run(sql) is [string selected])
            {
                Assert.True(selected == value, SqlGenerator.Shown(sql));
                compared++;
            }
        }

        Assert.InRange(compared, 200, 1_000);
    }

    private static SqlGenerator Generator(int seed, params string[] statements) => new(TestSeed.Random(seed))
    {
        Literals = ["'°'", "E'°'", "$$°$$", "$a$°$a$", "e'°'\n'°'", "'°' --°\r'°'", "N'°'"],
        Names = ["\"a°\""],
        Spaces = [" ", " ", "\t\f", "\r\n", "/*°*/", "/*°/*°*/°*/", "--°\n", "--°\r"],
        Noise = [.. Marks, .. statements],
    };

    private static SqlScript ScriptOf(string sql, NpgsqlConnection session) =>
        new(sql, Assert.Single(Engine.ScannersFor(sql, session)));

    private async Task<NpgsqlConnection> OpenAsync(string standardStrings)
    {
        NpgsqlConnection session = await db.OpenAsync("Pooling=false");
        await session.RunAsync($"SET standard_conforming_strings = {standardStrings}");
        return session;
    }

    private SimpleSession Connect(NpgsqlConnection session, string standardStrings, string subject)
    {
        SimpleSession server = new(db.Cluster.Port, session.UserName!);
        string schema = $"scanner_{subject}_{standardStrings}";
        server.Run($"CREATE SCHEMA {schema}; SET search_path = {schema}; SET synchronous_commit = off; "
            + $"SET standard_conforming_strings = {standardStrings}");
        return server;
    }
}
