using Ccr.Databases.Contracts.Scanning;
using Ccr.Databases.Engines.PostgreSql;
using Ccr.Resources.Xa;

namespace Ccr.Xa.Tests;

/// <summary>The check for a COMMIT in the application's SQL.</summary>
public sealed class PostgreSqlScannerTests
{
    [Theory]
    [InlineData(true, "/* a /* b */ c */ COMMIT")]
    [InlineData(false, "/* a /* b */ ; COMMIT */ SELECT 1")]
    [InlineData(true, "-- a\rCOMMIT")]
    [InlineData(false, "SELECT $a$ $A$; COMMIT; $a$")]
    [InlineData(false, "SELECT E'a'\n'\\'; COMMIT; '")]
    [InlineData(true, "PREPARE /**/ TRANSACTION $$a$$")]
    [InlineData(false, "PREPARE transaction (int) AS SELECT $1")]
    [InlineData(false, "COMMIT PREPARED 'a'; ROLLBACK PREPARED 'b'")]
    [InlineData(true, "CREATE PROCEDURE p() BEGIN ATOMIC END; END")]
    [InlineData(false, "CREATE PROCEDURE p() BEGIN ATOMIC SELECT 1; END")]
    [InlineData(false, "SELECT E'; COMMIT \\")]
    public void Only_a_top_level_statement_ends_a_transaction(bool ends, string sql) =>
        Assert.Equal(ends, Ends(sql));

    /// <summary>A quadratic scan of these texts would take hours.</summary>
    [Theory]
    [InlineData("/* ")]
    [InlineData("$a$ $b ")]
    [InlineData("''\n")]
    [InlineData("; \n")]
    [InlineData("CREATE FUNCTION BEGIN ATOMIC ")]
    public async Task A_long_text_takes_linear_time(string part)
    {
        string sql = $"{string.Concat(Enumerable.Repeat(part, 400_000))} x commit";

        Assert.False(await Task.Run(() => Ends(sql)).WaitAsync(TimeSpan.FromMinutes(1)));
    }

    private static bool Ends(string sql) =>
        new SqlScript(sql, PostgreSqlScanner.Of(hasStandardStrings: true)).Any(PostgreSqlSyntax.EndsTransaction);
}
