using System.Data.Common;
using Ccr.Client;
using Ccr.Protocol.Messages;
using MySqlConnector;

namespace Ccr.Runtime.Tests;

/// <summary>
/// The table "kept" is MyISAM, so a rollback leaves its rows, and a retry would add them again. The view "keeping"
/// hides it from the check of each statement.
/// </summary>
[Trait("Category", "Integration")]
public sealed class IncompleteRollbackTests(Servers servers, ITestOutputHelper output) : HostingTest(servers, output)
{
    private const string Write = "INSERT INTO keeping VALUES (1); INSERT INTO t VALUES (1)";
    private const string Conflict = "DO $$ BEGIN RAISE serialization_failure; END $$";

    private static readonly CcrRunOptions RetriesAll = new() { RetriesMax = 2, ShouldRetry = (_, _) => true };

    private Db _stock = null!;

    [Fact]
    public async Task A_conflict_in_another_database_is_not_retried_and_is_recorded()
    {
        await using CcrRuntime ccr = await StartShopAsync(await DatabaseAsync("orders"));

        await FailsOnceAsync(ccr, async stock =>
        {
            await ExecuteAsync(stock, Write);
            await ExecuteAsync(await ccr.OpenAsync("orders"), Conflict);
        });

        Assert.NotEmpty(Seen.Lines("kept (MyISAM)"));
    }

    [Fact]
    public async Task The_rollback_of_a_prepared_branch_is_reported()
    {
        Db orders = await DatabaseAsync("orders");
        await orders.AskAsync("ALTER TABLE t ADD UNIQUE (id) DEFERRABLE INITIALLY DEFERRED");
        await using CcrRuntime ccr = await StartShopAsync(orders);

        await FailsOnceAsync(ccr, async stock =>
        {
            await ExecuteAsync(await ccr.OpenAsync("orders"), "INSERT INTO t VALUES (1), (1)");
            await ExecuteAsync(stock, Write);
        });
    }

    [Fact]
    public async Task A_savepoint_that_keeps_writes_fails_the_transaction_even_if_the_work_goes_on()
    {
        await using CcrRuntime ccr = await StartShopAsync();

        await FailsOnceAsync(ccr, stock => Record.ExceptionAsync(() => ccr.RunInSavepointAsync(async _ =>
        {
            await ExecuteAsync(stock, Write);
            throw new FormatException();
        })).AsTask());
        await FailsOnceAsync(ccr, async stock =>
        {
            using DbTransaction disposed = stock.BeginTransaction();
            await ExecuteAsync(stock, Write);
        });
    }

    /// <summary>The server gives the warning with the failed statement, and not with the rollback.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_victim_of_a_deadlock_is_not_retried(bool goesOn)
    {
        await using CcrRuntime ccr = await StartShopAsync();
        await _stock.AskAsync("""
            CREATE TABLE locks (id int PRIMARY KEY); INSERT INTO locks VALUES (1), (2), (3), (4), (5), (6), (7), (8);
            CREATE TABLE other (id int) ENGINE = MyISAM
            """);

        // InnoDB chooses the smaller of two transactions that have both changed a non-transactional table.
        await using MySqlConnection winner = new($"{_stock.Text};Pooling=false;AutoEnlist=false");
        await winner.OpenAsync();
        await ExecuteAsync(winner, "BEGIN; INSERT INTO other VALUES (1); DELETE FROM locks WHERE id > 1");
        Task waiting = Task.CompletedTask;

        await FailsOnceAsync(ccr, async stock =>
        {
            await ExecuteAsync(stock, "INSERT INTO keeping VALUES (1); DELETE FROM locks WHERE id = 1");
            using (CcrAmbient.EnterNothing())
            {
                waiting = ExecuteAsync(winner, "DELETE FROM locks WHERE id = 1");
            }

            Task victim = ExecuteAsync(stock, "DELETE FROM locks WHERE id = 2");
            await (goesOn ? Record.ExceptionAsync(() => victim).AsTask() : victim);
        });
        await waiting;
    }

    [Fact]
    [Trait("Servers", "MariaDB")] // MySQL allows no temporary table in a branch.
    public async Task A_temporary_table_does_not_prevent_a_retry()
    {
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock", isMariaDb: true);
        await using CcrRuntime ccr = await StartAsync([orders, stock]);
        int attempts = 0;

        await ccr.RunAsync(async cancel =>
        {
            await ExecuteAsync(
                await ccr.OpenAsync("stock", cancel),
                "CREATE OR REPLACE TEMPORARY TABLE s SELECT 1 AS id; INSERT INTO t SELECT id FROM s");
            await ExecuteAsync(await ccr.OpenAsync("orders", cancel), ++attempts == 1 ? Conflict : "SELECT 1");
        });

        await AssertEndedAsync(1, isThere: true, stock);
    }

    private async Task<CcrRuntime> StartShopAsync(params Db[] others)
    {
        _stock = await DatabaseAsync("stock", isMariaDb: true);
        await _stock.AskAsync(
            "CREATE TABLE kept (id int) ENGINE = MyISAM; CREATE VIEW keeping AS SELECT * FROM kept");
        return await StartAsync([.. others, _stock]);
    }

    private async Task FailsOnceAsync(CcrRuntime ccr, Func<DbConnection, Task> work)
    {
        await _stock.AskAsync("DELETE FROM kept");

        CcrRefusedException error = await Assert.ThrowsAsync<CcrRefusedException>(
            () => ccr.RunAsync(async cancel => await work(await ccr.OpenAsync("stock", cancel)), RetriesAll));

        Assert.Equal(RefusalCode.EffectOutside, error.Refusal.Code);
        Assert.Contains("warning 1196", error.Message, StringComparison.Ordinal);
        Assert.Equal("1", await _stock.AskAsync("SELECT count(*) FROM kept"));
        await AssertEndedAsync(1, isThere: false, _stock);
    }
}
