using System.Transactions;

namespace Ccr.Runtime.Tests;

/// <summary>PgBouncer in transaction mode, with fewer sessions than workers.</summary>
[Trait("Category", "Integration")]
public sealed class PoolerTests(Servers servers, ITestOutputHelper output) : HostingTest(servers, output)
{
    private const int Workers = 8, Sales = 10;

    [Theory]
    [InlineData(false, "")]
    [InlineData(true, "SET LOCAL ROLE pg_monitor;")]
    public async Task A_prepared_branch_does_not_wait_for_a_session_behind_those_that_wait_for_its_row(
        bool inLog, string before)
    {
        await using PostgreSqlCluster cluster = await PostgreSqlCluster.StartNewAsync();
        await cluster.ExecuteAsync("CREATE TABLE hot AS SELECT 0 AS sold; GRANT ALL ON hot TO PUBLIC");
        await using PgBouncer pooler = await PgBouncer.StartAsync(cluster);
        Db orders = await DatabaseAsync("orders");
        await using CcrRuntime ccr = await StartAsync([orders], ccr =>
        {
            ccr.AddPostgreSql("stock", pooler.ConnectionString("Command Timeout=20"));
            _ = inLog ? ccr.DecideInLog() : ccr;
        });

        await Task.WhenAll(Enumerable.Range(0, Workers).Select(_ => Task.Run(async () =>
        {
            for (int i = 0; i < Sales; i++)
            {
                using TransactionScope scope = new(
                    TransactionScopeOption.Required,
                    new TransactionOptions { IsolationLevel = IsolationLevel.ReadCommitted },
                    TransactionScopeAsyncFlowOption.Enabled);
                await InsertAsync(await ccr.OpenAsync("orders"), i);
                await ExecuteAsync(await ccr.OpenAsync("stock"), $"{before}UPDATE hot SET sold = sold + 1");
                scope.Complete();
            }
        })));

        Assert.Equal($"{Workers * Sales}", await cluster.ScalarAsync("SELECT sold FROM hot"));
        Assert.Equal("0", await cluster.ScalarAsync("SELECT count(*) FROM pg_prepared_xacts"));
    }
}
