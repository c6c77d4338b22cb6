using System.Data.Common;

namespace Ccr.Runtime.Tests;

/// <summary>An open connection gets the values in its next session that it really had in the last one.</summary>
[Trait("Category", "Integration")]
public sealed class FollowingSettingsTests(Servers servers, ITestOutputHelper output)
    : TwoDatabasesTest(servers, output)
{
    private const string SetOther = "SET app.tenant = 'b'", Tenant = "SELECT current_setting('app.tenant')";

    [Theory]
    [InlineData("rollback", true)]
    [InlineData("dispose", true)]
    [InlineData("savepoint", true)]
    [InlineData("sql", true)]
    [InlineData("rollback", false)]
    public async Task A_setting_that_was_rolled_back_stays_undone(string way, bool isInTransaction)
    {
        await using CcrRuntime ccr = await StartAsync([await DatabaseAsync("orders")]);
        await using DbConnection connection = ccr.CreateConnection("orders");

        await (isInTransaction ? ccr.RunAsync(_ => SetAndUndoAsync()) : SetAndUndoAsync());

        Assert.Equal("a", await ccr.RunAsync(_ =>
        {
            (isInTransaction ? null : connection)?.EnlistTransaction(System.Transactions.Transaction.Current);
            return connection.ExecuteScalarAsync<string>(Tenant);
        }));

        async Task SetAndUndoAsync()
        {
            await connection.OpenAsync();
            await connection.ExecuteAsync("SET app.tenant = 'a'");
            if (way == "sql")
            {
                await connection.ExecuteAsync($"SAVEPOINT s; {SetOther}");
                await connection.ExecuteAsync("ROLLBACK TO s");
                return;
            }

            await using DbTransaction part = await connection.BeginTransactionAsync();
            await part.SaveAsync("s");
            await connection.ExecuteAsync(SetOther);
            await (way == "savepoint" ? part.RollbackAsync("s") : Task.CompletedTask);
            await (way == "savepoint" ? part.CommitAsync() : Task.CompletedTask);
            await (way == "rollback" ? part.RollbackAsync() : Task.CompletedTask);
        }
    }

    [Fact]
    [Trait("Servers", "MariaDB")]
    public async Task A_variable_of_a_procedure_with_a_hidden_body_follows()
    {
        Db stock = await DatabaseAsync("stock", isMariaDb: true);
        await stock.AskAsync($"""
            CREATE PROCEDURE choose(x text) SET @tenant = x;
            CREATE USER {stock.Own}; GRANT ALL ON {stock.Own}.* TO {stock.Own};
            GRANT PROCESS ON *.* TO {stock.Own}
            """.Replace("@tenant", "/*! @tenant */"));
        await using CcrRuntime ccr = await StartAsync([stock with { User = $"{stock.Own};AllowUserVariables=true" }]);
        await using DbConnection connection = ccr.CreateConnection("stock");

        await ccr.RunAsync(async cancel =>
        {
            await connection.OpenAsync(cancel);
            await connection.ExecuteAsync("SET @tenant = 'a'");
            await connection.ExecuteAsync("CALL choose('b')");
        });

        Assert.Equal("b", await connection.ExecuteScalarAsync<string>("SELECT CAST(@tenant AS char)"));
    }
}
