using Ccr.Databases.Testing;

namespace Ccr.Sidecar.Tests.Services;

/// <summary>Many callers at once, with the defaults of PostgreSQL and of the sidecar.</summary>
[Trait("Category", "Long")]
public sealed class BurstTests(Servers servers) : IClassFixture<Servers>
{
    /// <summary>Each program has a pool of ten connections, and takes one for each statement.</summary>
    [Fact]
    public async Task A_burst_commits_with_a_caller_and_its_service_on_one_server()
    {
        await using PostgreSqlCluster server = await PostgreSqlCluster.StartNewAsync("max_connections=100");
        await using SidecarApp billing = new("billing", server), shop = new("shop", server);
        foreach (App app in (App[])[billing, shop])
        {
            await server.ExecuteAsync($"CREATE DATABASE {app.Name}");
            await server.ExecuteAsync("CREATE TABLE ledger (id text)", app.Name);
        }

        await billing.StartAsync(Deployment.Serving("billing"));
        await shop.StartAsync(Deployment.Calling(billing));
        using SemaphoreSlim ofShop = new(10), ofBilling = new(10);
        billing.Handler = (work, _) => InsertTwiceAsync(work, ofBilling);

        Ending[] endings = await Task.WhenAll(Enumerable.Range(0, 200).Select(_ => shop.RunAsync(
            async work =>
            {
                await InsertTwiceAsync(work, ofShop);
                await work.CallAsync("billing/charge");
            },
            retries: 0,
            timeoutMs: 60_000)));

        Assert.All(endings, ending => ending.AssertCommitted());
        Assert.Equal("400", await server.ScalarAsync("SELECT count(*) FROM ledger", "shop"));
        Assert.Equal(400, (await billing.RowsAsync()).Split(' ').Length);
    }

    [Fact]
    public async Task A_transaction_waits_for_a_place_until_its_timeout_and_an_idle_one_gives_its_place_up()
    {
        await using SidecarProcess sidecar = await SidecarProcess.StartAsync(
            "narrow", servers.Setting("orders"), servers.Setting("stock", "MaxPoolSize=2"));
        await Servers.WarmUpAsync(sidecar);
        using ProgramTransaction first = await ProgramTransaction.BeginAsync(sidecar);
        using ProgramTransaction second = await ProgramTransaction.BeginAsync(sidecar);

        using ProgramTransaction hasty = await ProgramTransaction.BeginAsync(sidecar, """{"timeoutMs":100}""");
        using ProgramTransaction patient = await ProgramTransaction.BeginAsync(sidecar);

        Assert.Equal("failed", hasty.Reply.State);
        Assert.Contains("Maximum Pool Size", hasty.Reply.Error, StringComparison.Ordinal);
        Assert.Equal("committed", (await patient.SendAsync("commit")).State);
        Assert.Equal("committed", (await first.SendAsync("commit")).State);
    }

    private static async Task InsertTwiceAsync(Work work, SemaphoreSlim pool)
    {
        for (int count = 0; count < 2; count++)
        {
            await pool.WaitAsync();
            try
            {
                await work.InsertAsync("row");
            }
            finally
            {
                pool.Release();
            }
        }
    }
}
