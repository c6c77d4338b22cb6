using System.Data.Common;
using Ccr.Client;
using Ccr.Protocol.Messages;
using Npgsql;

namespace Ccr.Runtime.Tests.Faults;

/// <summary>Literals and comments do not change what Ccr takes a statement for.</summary>
[Trait("Category", "Integration")]
public sealed class QuotedSqlTests(Servers servers, ITestOutputHelper output) : TwoDatabasesTest(servers, output)
{
    [Theory]
    [InlineData("SELECT 'a; delete b'", 0)]
    [InlineData("SELECT $$a; delete b$$", 0)]
    [InlineData(@"SELECT E'it\'s; update later'", 0)]
    [InlineData("WITH s AS (SELECT $$its$$ AS n) INSERT INTO notes SELECT n || '!' FROM s", 1)]
    [InlineData("WITH s AS (SELECT $$it's$$ AS n) INSERT INTO notes SELECT n || '!' FROM s", 1)]
    public async Task A_read_on_an_earlier_connection_is_retried_and_a_write_is_not(string sql, int rows)
    {
        Db orders = await DatabaseAsync("orders");
        await orders.AskAsync("CREATE TABLE notes (n text)");
        await using CcrRuntime ccr = await StartAsync([orders]);
        await using NpgsqlConnection own = new($"{orders.Text};Pooling=false;Enlist=true");
        await own.OpenAsync();
        int attempts = 0;

        Exception? error = await Record.ExceptionAsync(() => ccr.RunAsync(async cancel =>
        {
            await ScalarAsync(own, sql);
            if (++attempts == 1)
            {
                await ScalarAsync(await ccr.OpenAsync("orders", cancel), "DO $$BEGIN RAISE SQLSTATE '40001'; END$$");
            }
        }));

        Assert.Equal(rows == 0 ? null : RefusalCode.EffectOutside, ((CcrRefusedException?)error)?.Refusal.Code);
        Assert.Equal((2 - (2 * rows), $"{rows}"), (attempts, await orders.AskAsync("SELECT count(*) FROM notes")));
    }

    [Fact]
    public async Task A_line_of_two_dashes_does_not_hide_a_change_of_the_database()
    {
        Db stock = await DatabaseAsync("stock", isMariaDb: true);
        await using CcrRuntime ccr = await StartAsync([stock]);

        await ccr.RunAsync(async cancel =>
        {
            await using DbConnection first = ccr.CreateConnection("stock"), second = ccr.CreateConnection("stock");
            await first.OpenAsync(cancel);
            await second.OpenAsync(cancel);
            await ScalarAsync(first, "--\nUSE information_schema");

            Assert.Equal(stock.Own, await ScalarAsync(second, "SELECT DATABASE()"));
        });
    }

    [Fact]
    public async Task Each_connection_to_MySQL_is_read_in_its_own_mode()
    {
        const string text = @"SELECT CONCAT('C:\', '; check it') -- '";
        Db stock = await DatabaseAsync("stock", isMariaDb: true);
        await using CcrRuntime ccr = await StartAsync([stock]);

        await ccr.RunAsync(async cancel =>
        {
            await using DbConnection plain = ccr.CreateConnection("stock"), usual = ccr.CreateConnection("stock");
            await plain.OpenAsync(cancel);
            await usual.OpenAsync(cancel);
            await ScalarAsync(plain, "SET sql_mode = CONCAT(@@sql_mode, ',NO_BACKSLASH_ESCAPES')");
            for (int round = 0; round < 2; round++)
            {
                Assert.Equal("a'; check 'b", await ScalarAsync(usual, @"SELECT 'a\'; check \'b'"));
                Assert.Equal(@"C:\; check it", await ScalarAsync(plain, text));
            }
        });
    }

    [Fact]
    public async Task Asking_for_the_mode_does_not_change_the_count_of_rows()
    {
        Db stock = await DatabaseAsync("stock", isMariaDb: true);
        await stock.AskAsync("CREATE TABLE notes (n text)");
        await using CcrRuntime ccr = await StartAsync([stock]);

        await ccr.RunAsync(async cancel =>
        {
            DbConnection connection = await ccr.OpenAsync("stock", cancel);
            await ScalarAsync(connection, "INSERT INTO notes VALUES ('a'), ('b')");

            Assert.Equal("'2'", await ScalarAsync(connection, @"SELECT CONCAT('\'', row_count(), '\'')"));
        });
    }

    private static async Task<string> ScalarAsync(DbConnection connection, string sql)
    {
        await using DbCommand command = connection.CreateCommand();
        command.CommandText = sql;
        return $"{await command.ExecuteScalarAsync()}";
    }
}
