using Ccr.Resources.Xa;

namespace Ccr.Xa.Tests;

/// <summary>Text that others have chosen, in SQL that people copy.</summary>
[Collection("PostgreSQL")]
public sealed class SqlTextTests(PostgreSqlFixture db)
{
    [Theory]
    [Trait("Category", "Integration")]
    [InlineData("ccr1/tokyo/c3.16", "'ccr1/tokyo/c3.16'")]
    [InlineData("x'; DROP TABLE t; --", "'x''; DROP TABLE t; --'")]
    [InlineData("it's \\ a \"thing\"", "E'it''s \\\\ a \"thing\"'")]
    [InlineData("a\u001b[2Jb\nc", "E'a\\U0000001b[2Jb\\U0000000ac'")]
    [InlineData("\u202egnorw \u00e9\U0001f600", "E'\\U0000202egnorw \u00e9\U0001f600'")]
    public async Task A_literal_is_read_back_whatever_the_server_takes_for_a_backslash(string text, string literal)
    {
        Assert.Equal(literal, SqlText.Literal(text));
        foreach (string conforming in (IEnumerable<string>)["on", "off"])
        {
            await using Npgsql.NpgsqlConnection one = await db.OpenAsync("Pooling=false");
            await one.RunAsync($"SET standard_conforming_strings = {conforming}");
            await using Npgsql.NpgsqlCommand command = new($"SELECT {SqlText.Literal(text)}::text", one);
            Assert.Equal(text, await command.ExecuteScalarAsync());
        }
    }

    [Theory]
    [InlineData("app_1", "app_1")]
    [InlineData("App", "\"App\"")]
    [InlineData("a\"; DROP ROLE ccr; --", "\"a\"\"; DROP ROLE ccr; --\"")]
    [InlineData("a\\b\nc", "U&\"a\\\\b\\+00000ac\"")]
    public async Task A_name_is_read_back(string text, string quoted)
    {
        Assert.Equal(quoted, SqlText.Name(text));
        await using Npgsql.NpgsqlConnection one = await db.OpenAsync("Pooling=false");
        await using Npgsql.NpgsqlCommand command = new($"SELECT 1 AS {SqlText.Name(text)}", one);
        await using Npgsql.NpgsqlDataReader reader = await command.ExecuteReaderAsync();
        Assert.Equal(text, reader.GetName(0));
    }
}
