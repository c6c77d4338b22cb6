using Ccr.Databases.Testing;
using Ccr.TestSupport;

namespace Ccr.Sidecar.Tests.Services;

/// <summary>The caller's database decides a call between two sidecars (ADR 0051).</summary>
[Trait("Category", "Long")]
public sealed class DecidedCallTests
{
    [Fact]
    public async Task The_caller_commits_with_a_decision_row()
    {
        await using PostgreSqlCluster server = await PostgreSqlCluster.StartNewAsync();
        await using SidecarApp billing = new("billing", server), shop = new("shop", server);
        foreach (App app in (App[])[billing, shop])
        {
            await server.ExecuteAsync($"CREATE DATABASE {app.Name}");
            await server.ExecuteAsync("CREATE TABLE ledger (id text)", app.Name);
        }

        await billing.StartAsync(Deployment.Serving("billing"));
        await shop.StartAsync(Deployment.Calling(billing));
        billing.Handler = (work, _) => work.InsertAsync("row");

        // A replica's first calls use the log, until it has checked its table of decisions.
        await Until.TrueAsync(
            async () =>
            {
                (await shop.RunAsync(SellAsync, retries: 0)).AssertCommitted();
                return await server.ScalarAsync("SELECT to_regclass('ccr.decisions') IS NULL", "shop") == "False"
                    && await server.ScalarAsync("SELECT count(*) FROM ccr.decisions WHERE committed", "shop") != "0";
            },
            "the caller's database decides");

        Assert.Equal(await shop.RowsAsync(), await billing.RowsAsync());
    }

    private static async Task SellAsync(Work work)
    {
        await work.InsertAsync("row");
        await work.CallAsync("billing/charge");
    }
}
