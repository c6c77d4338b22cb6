using Ccr.Databases.Contracts.Scanning;
using Ccr.Xa.Tests;
using MySqlConnector;

namespace Ccr.Databases.Tests.Scanning;

/// <summary>Ccr reads generated SQL as MariaDB or MySQL does, in each mode that changes the lexer.</summary>
[Collection("MariaDB")]
[Trait("Category", "Integration")]
public sealed class MySqlAgreementTests(MariaDbFixture db)
{
    private const int WrongState = 1399;

    private static readonly ISessionDialect Engine = MySqlDialect.Instance;

    private static readonly string[] Marks =
    [
        "'", "''", "\\", "\\'", "\\\"", "\"", "`", "/*", "*/", "/* */", "/*/", "--", "-- ", "#", "\n", "\r", "$$", "x",
        " ", "(", ")", "\\n", "\\%", "/*!",
    ];

    private static readonly string[] Queries =
    [
        "SELECT §", "SELECT §,~§", "SELECT 1 AS ¤", "SELECT 1--1", "SELECT 2 *~3", "SELECT REPLACE(§, 'a', 'b')",
        "SELECT 1 /*! , § */", "SELECT 1 /*!99998 , °§ */", "SELECT 1 /*!80000 , § */", "SELECT 1 /*M!100000 , § */",
        "SELECT §, @'a°'",
    ];

    private static readonly string[] Changes =
    [
        "INSERT~INTO~scanned VALUES (§)", "/*!50000 INSERT INTO `scanned` VALUES (§) */", "REPLACE scanned SET n = §",
        "USE~mysql~;~USE test", "USE~`test`", "SET~@x~=~1", "SET @y = §,~@`x` := 1", "SELECT §, @x~:=~1",
        "SELECT §, 1 INTO~@y,~@X", "/*!40101 SET @x = 1 */", "COMMIT", "/*! commit~*/", "ROLLBACK~WORK", "BEGIN",
        "SET sql_mode = 'NO_BACKSLASH_ESCAPES'", "SET @y = 1, @@session.sql_mode = ANSI", "SET SESSION sql_mode = ''",
    ];

    public static TheoryData<string> Modes => ["", "ANSI", "NO_BACKSLASH_ESCAPES", "ANSI_QUOTES,NO_BACKSLASH_ESCAPES"];

    [Theory]
    [MemberData(nameof(Modes))]
    public async Task On_endings_writes_and_settings(string mode)
    {
        await using MySqlConnection session = await db.OpenAsync("AllowUserVariables=true;Pooling=false");
        await session.RunAsync("CREATE TABLE IF NOT EXISTS scanned (n text) ENGINE = InnoDB");
        SqlGenerator generator = Generator(136, "; COMMIT;", "; INSERT scanned VALUES (1);", "; SET @x = 1;");
        Agreement agreement = new();
        for (int round = 0; round < 1_000; round++)
        {
            string text = generator.Script(Queries, Changes), branch = db.NewName();
            await session.RunAsync($"SET sql_mode = '{mode}', @x = 0; XA START {branch}");
            int uses = await UsesAsync(session);
            SqlScript sql = await ScriptOfAsync(text, session);
            using MySqlCommand command = new(text, session);
            Exception? error = await Record.ExceptionAsync(() => command.ExecuteNonQueryAsync());
            await session.ChangeDatabaseAsync("test");
            if (error is null or MySqlException { Number: WrongState })
            {
                agreement.Compare("ends", error is not null, Engine.EndsTransaction(sql), text);
            }

            if (error is null)
            {
                bool hasWritten = await session.ExecuteScalarAsync<int>("SELECT count(*) FROM scanned") > 0;
                bool hasSet = await session.ExecuteScalarAsync<int>("SELECT @x") == 1;
                HashSet<string> set = Engine.SessionSettings!.EffectsOf(command, sql)?.Names ?? [];
                agreement.Compare("writes", hasWritten, SqlVerbs.Writes(sql) != false, text);
                agreement.Compare("writes the table", hasWritten, WrittenTables.Of(sql) is [_, ..], text);
                agreement.Compare("sets", hasSet, set.Contains("@X"), text);
                agreement.Compare("uses", await UsesAsync(session) > uses + 1, set.Contains("DATABASE()"), text);
            }

            await session.RunAsync($"XA END {branch}; XA ROLLBACK {branch}");
        }

        agreement.AssertCovers(questions: 5);
    }

    [Theory]
    [MemberData(nameof(Modes))]
    public async Task On_the_values_of_literals(string mode)
    {
        await using MySqlConnection session = await db.OpenAsync("AllowUserVariables=true;Pooling=false");
        await session.RunAsync($"SET sql_mode = '{mode}'");
        SqlGenerator generator = Generator(137);
        int compared = 0;
        for (int round = 0; round < 500; round++)
        {
            string text = generator.Expand("SELECT ~'°°'~");
            SqlCursor literal = new SqlScript(text, (await AskAsync(text, session))!).First.Next;
            object? selected = null;
            if (literal is { Kind: TokenKind.Literal, Next.IsAtEndOfText: true }
                && await Record.ExceptionAsync(async () => selected = await session.ExecuteScalarAsync(text)) is null)
            {
                Assert.True(literal.Value!.Equals(selected), SqlGenerator.Shown(text));
                compared++;
            }
        }

        Assert.InRange(compared, 100, 500);
    }

    private static SqlGenerator Generator(int seed, params string[] statements) => new(TestSeed.Random(seed))
    {
        Literals = ["'°'", "'°'", "'°' '°'", "N'°'", "_utf8mb4'°'", "(SELECT 1 AS \"a°\")"],
        Names = ["`a°`", "\"a°\""],
        Spaces = [" ", " ", " ", "\t\f", "\r\n", "/*°*/", "--\n", "-- °\n", "--\t°\r\n", "#°\n", "/*!999999 °/*°*/ */"],
        Noise = [.. Marks, .. statements],
    };

    private static Task<SqlScanner?> AskAsync(string sql, MySqlConnection session) =>
        Engine.SessionSettings!.AskScannerAsync(new(session, Blocks: false, CancellationToken.None), sql);

    private static async Task<SqlScript> ScriptOfAsync(string sql, MySqlConnection session) =>
        new(sql, Engine.ScannersFor(sql, session) is [var only] ? only : (await AskAsync(sql, session))!);

    private static async Task<int> UsesAsync(MySqlConnection session) =>
        int.Parse((await session.QuerySingleAsync<(string, string)>("SHOW STATUS LIKE 'Com_change_db'")).Item2);
}
