using Ccr.Demo;

namespace Ccr.Artemis.Groups.Doors;

/// <summary>--witness cluster: two nodes, and three members of etcd.</summary>
[Needs("etcd")]
[Trait("Category", "Long")]
public sealed class ClusterWitnessTests : IDisposable
{
    private LocalEtcd? _etcd;

    public void Dispose() => _etcd?.Dispose();

    [Fact]
    public async Task A_failover_needs_no_third_node_and_survives_the_loss_of_a_member()
    {
        using Shopping shop = await Shopping.OpenAsync(prepare: cluster =>
        {
            _etcd = new LocalEtcd(3, cluster.World.Entry) { Host = $"{World.Network}.1" };
            cluster.Etcd = _etcd.Urls;
            return _etcd.StartAsync();
        });
        _etcd!.Kill(0);
        await shop.GoesOnAsync();
        await shop.Cluster.PairedAsync();

        await MachineLoss.OfPrimaryAsync(shop.Cluster, shop.Customers);

        await shop.GoesOnAsync();
        await shop.SettleAsync();
    }
}
