using System.Transactions;
using Ccr.Databases.Testing;
using Ccr.Resources.Xa;
using Npgsql;
using static Ccr.SystemTransactions.Tests.ScopeFixture;

namespace Ccr.SystemTransactions.Tests;

/// <summary>What a scope says of the plain COMMIT of its only database, when that does not simply succeed.</summary>
[Collection("Scopes")]
public sealed class OnlyDatabaseTests(ScopeFixture fixture)
{
    /// <summary>A deferred trigger ends the connection within COMMIT: nothing is committed, or answered.</summary>
    [Fact]
    public async Task A_lost_COMMIT_is_settled()
    {
        await fixture.Orders.ExecuteAsync("""
            CREATE TABLE ending (i int);
            CREATE FUNCTION ends() RETURNS trigger LANGUAGE plpgsql AS
                $$ BEGIN PERFORM pg_terminate_backend(pg_backend_pid()); RETURN NULL; END $$;
            CREATE CONSTRAINT TRIGGER late AFTER INSERT ON ending DEFERRABLE INITIALLY DEFERRED
                FOR EACH ROW EXECUTE FUNCTION ends();
            """);
        try
        {
            Exception? thrown = await EndOfAsync("INSERT INTO ending VALUES (1)");
            Assert.IsType<TransactionAbortedException>(thrown);
            Assert.Equal("0", await fixture.Orders.ScalarAsync("SELECT count(*) FROM ending"));
        }
        finally
        {
            await fixture.Orders.ExecuteAsync("DROP TABLE ending; DROP FUNCTION ends");
        }
    }

    /// <summary>
    /// COMMIT alone succeeds where no transaction is left. What a statement committed itself nobody can undo, and the
    /// user is told.
    /// </summary>
    [Theory]
    [InlineData("ROLLBACK")]
    [InlineData("COMMIT")]
    public async Task A_transaction_that_a_statement_has_ended_is_not_called_committed(string statement)
    {
        int row = fixture.NewRow();
        Exception? thrown = await EndOfAsync($"INSERT INTO t VALUES ({row}, {row}); {statement}");
        Assert.IsType<TransactionAbortedException>(thrown);
        Assert.Contains("Such a commit cannot be undone", thrown.ToString(), StringComparison.Ordinal);
        Assert.Equal(statement == "COMMIT", await HasAsync(fixture.Orders, row));
    }

    /// <summary>What stays prepared in a session may be another's behind a pooler, and ours gone.</summary>
    [Fact]
    public async Task Behind_a_pooler_nothing_stays_prepared()
    {
        await using PgBouncer pooler = await PgBouncer.StartAsync(fixture.Orders);
        await using NpgsqlDataSource source = NpgsqlDataSource.Create(pooler.ConnectionString("Enlist=false"));
        XaDatabase orders = new("orders", source, PostgreSqlDialect.Instance) { KeepsStatements = true };
        await using CcrTransactions ccr = new(fixture.Client, [orders]);
        for (int i = 0; i < 4; i++)
        {
            int row = fixture.NewRow();
            using (TransactionScope scope = Scope())
            {
                await (await ccr.OpenAsync("orders")).RunAsync($"INSERT INTO t VALUES ({row}, {row})");
                scope.Complete();
            }

            Assert.True(await HasAsync(fixture.Orders, row));
        }
    }

    private async Task<Exception?> EndOfAsync(string statement)
    {
        await using NpgsqlDataSource source =
            NpgsqlDataSource.Create(fixture.Orders.ConnectionString(more: "Enlist=false"));
        XaDatabase orders = new("orders", source, PostgreSqlDialect.Instance);
        await using CcrTransactions ccr = new(fixture.Client, [orders]);
        TransactionScope scope = Scope();
        await (await ccr.OpenAsync("orders")).Inner.RunAsync(statement);
        scope.Complete();
        return Record.Exception(scope.Dispose);
    }
}
