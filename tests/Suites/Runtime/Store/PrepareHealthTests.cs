using Ccr.Client;
using Ccr.Databases.Testing;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Ccr.Runtime.Tests.Store;

/// <summary>A server that cannot prepare stops the start only if it is reached then.</summary>
[Trait("Category", "Long")]
public sealed class PrepareHealthTests(Servers servers, ITestOutputHelper output) : MessagesTest(servers, output)
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task One_failed_transaction_makes_the_health_degraded(bool isTenant)
    {
        await using PostgreSqlCluster unable = await PostgreSqlCluster.StartNewAsync("max_prepared_transactions=0");
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock", cluster: unable);
        stock.Gate.Shut();
        CcrRuntime ccr = CcrOf(await StartReplicaAsync(
            DefaultsOf(orders),
            isTenant
                ? more => more.AddPostgreSqlTenants((_, _) => Task.FromResult<string?>(stock.Text))
                : more => more.AddPostgreSql("stock", stock.Text)));
        stock.Gate.Open();
        await IsHealthyAsync(ccr);

        await Assert.ThrowsAnyAsync<Exception>(() => WriteAsync(ccr, 1, orders, stock));
        await WriteAsync(ccr, 2, orders);

        await ProblemAsync(ccr, ProblemKinds.TransactionsFailing, "stock cannot prepare");
        Assert.Equal(HealthStatus.Degraded, (await new CcrHealthCheck(ccr).CheckHealthAsync(new())).Status);
    }
}
