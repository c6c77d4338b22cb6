using Ccr.Databases.Contracts.Scanning;
using MySqlConnector;
using Npgsql;

namespace Ccr.Databases.Tests.Scanning;

/// <summary>What Ccr concludes from SQL without a server.</summary>
public sealed class SqlQuestionTests
{
    private static readonly ISessionDialect PostgreSql = PostgreSqlDialect.Instance, MySql = MySqlDialect.Instance;

    [Theory]
    [InlineData(false, "SELECT $$a; delete b$$", @"SELECT E'it\'s; update later'", "/* /* */ DELETE */ SELECT 1")]
    [InlineData(false, @"SELECT 1 WHERE a LIKE 'a\_%' ESCAPE '\' AND b = 'delete me'", "SELECT 1 FOR NO KEY UPDATE")]
    [InlineData(null, "WITH s AS (SELECT $$it's$$ AS n) INSERT INTO t SELECT n || '!' FROM s", "CALL p()")]
    [InlineData(true, "SELECT $$'$$; DELETE FROM t; SELECT ''", "-- a\r(INSERT INTO t VALUES (1))")]
    public void A_write_in_PostgreSQL(bool? writes, params string[] texts) => Assert.All(
        texts, sql => Assert.Equal(writes, SqlVerbs.Writes(sql, PostgreSql.ScannersFor(sql, session: null))));

    [Theory]
    [InlineData(false, @"SELECT 'it\'s; delete b'", "SELECT 1 # ; DELETE FROM t", "/*M!999999\\- a */ SELECT 1")]
    [InlineData(true, "# don't\nINSERT INTO t VALUES ('x')", "SET STATEMENT a = 1 FOR UPDATE t SET n = 1")]
    [InlineData(null, @"SELECT 'a\'; DELETE FROM t -- '", "/*M! DELETE FROM t; */ SELECT 1")]
    public void A_write_in_a_session_of_MySQL_whose_mode_is_unknown(bool? writes, params string[] texts) => Assert.All(
        texts, sql => Assert.Equal(writes, SqlVerbs.Writes(sql, MySql.ScannersFor(sql, session: null))));

    [Theory]
    [InlineData("app.a", "SELECT set_config(/* , */ 'app.a', 'it''s)', true)", "DO $$BEGIN SET app.a = 'b'; END$$")]
    [InlineData("app.a", "DO 'BEGIN EXECUTE ''SET app.a = b''; END'", "/* /* */ ' */ SET app /* */ . a = 1")]
    [InlineData("", "SELECT $$; SET app.a = 1$$", "UPDATE t /* */ SET a = 1", "DO $$BEGIN -- SET app.a = 1\nEND$$")]
    public void A_setting_in_PostgreSQL(string name, params string[] texts) =>
        Assert.All(texts, sql => Assert.Equal(name, NamesOf(PostgreSql, new NpgsqlCommand(sql))));

    [Theory]
    [InlineData("DATABASE()", "--\nUSE other", "/*! USE other */")]
    [InlineData("@A", "SET autocommit = 1, @a = 2", "SET GLOBAL b = 1, c = 2, @`a` = 3", "SELECT 1 INTO @a")]
    [InlineData("@A", "BEGIN NOT ATOMIC SET @a = CAST(1 AS CHAR CHARACTER SET utf8); END")]
    [InlineData("", "SELECT 1 -- ; USE other", "UPDATE t USE INDEX (i) SET a = 1", "SET @@global.a = 1")]
    public void A_setting_in_MySQL(string name, params string[] texts) =>
        Assert.All(texts, sql => Assert.Equal(name, NamesOf(MySql, new MySqlCommand(sql))));

    /// <summary>A quadratic scan of these texts would take many minutes.</summary>
    [Theory]
    [InlineData("/*! ")]
    [InlineData("; SET @a = (")]
    [InlineData("SELECT f('\\'', ")]
    [InlineData("UPDATE ((")]
    public async Task A_long_text_takes_linear_time(string part)
    {
        string sql = string.Concat(Enumerable.Repeat(part, 50_000));

        string[] names = await Task.Run(() => new[] { PostgreSql, MySql }.Select(engine =>
        {
            SqlVerbs.Writes(sql, engine.ScannersFor(sql, session: null));
            return NamesOf(engine, new MySqlCommand(sql));
        }).ToArray()).WaitAsync(TimeSpan.FromMinutes(1));

        Assert.Equal("", names[0]);
    }

    private static string NamesOf(ISessionDialect engine, DbCommand command)
    {
        SqlScript sql = new(command.CommandText, engine.ScannersFor(command.CommandText, session: null)[0]);
        return string.Join(' ', engine.SessionSettings!.EffectsOf(command, sql)?.Names ?? []);
    }
}
