namespace Ccr.Kubernetes;

/// <summary>Events in the sample's cluster, while customers order.</summary>
public abstract class ShopTest(ShopCluster cluster, ITestOutputHelper output) : IClassFixture<ShopCluster>
{
    protected ShopCluster Cluster => cluster;

    protected ITestOutputHelper Output => output;

    /// <summary>The shop has to work again afterwards, without a person. Returns the failed requests.</summary>
    protected async Task<string[]> DuringAsync(Func<Customers, Task> happen)
    {
        using Customers customers = await Customers.StartAsync(cluster);
        await customers.AreServedAsync();
        await happen(customers);
        await cluster.SettleAsync();
        await customers.AreServedAsync();
        await customers.AssertWholeAsync();
        output.WriteLine(customers.Summary);
        return customers.Failures;
    }

    protected async Task<Pod> OneOfAsync(string application) => (await cluster.PodsAsync($"app={application}"))[0];
}
