namespace Ccr.Kubernetes;

/// <summary>All of deploy/kubernetes/shop is scaled to zero under load, and comes back in each order.</summary>
[Trait("Category", "Long")]
public sealed class ShopStartTests(ShopCluster cluster, ITestOutputHelper output) : ShopTest(cluster, output)
{
    private static readonly string[] Orders =
    [
        "databases billing shop", "databases shop billing", "billing databases shop", "billing shop databases",
        "shop databases billing", "shop billing databases",
    ];

    [Fact]
    public async Task The_shop_works_after_a_start_in_each_order()
    {
        await Cluster.DeployAsync();

        string[] failures = await DuringAsync(async customers =>
        {
            foreach (string order in Orders)
            {
                await Cluster.ScaleToZeroAsync("deployment --all", ShopCluster.Replicas);
                await Cluster.ScaleToZeroAsync("statefulset --all", ShopCluster.Databases);
                await Cluster.RunAsync(string.Join('\n', order.Split(' ').Select(StartOf)));
                await Cluster.SettleAsync();
                await customers.AreServedAsync();
            }
        });

        Assert.NotEmpty(failures); // the customers have seen the outages
    }

    private static string StartOf(string part) => part == "databases"
        ? "kubectl scale statefulset --all --replicas 1; kubectl rollout status statefulset"
        : $"kubectl scale deployment {part} --replicas 2; kubectl rollout status deployment {part}";
}
