namespace Ccr.Simulation.Tests;

/// <summary>A thousand nodes on a simulated etcd.</summary>
public sealed class ClusterScaleTests
{
    [Fact]
    [Trait("Category", "Long")]
    public void Messages_grow_with_the_transactions_and_not_with_the_square_of_the_nodes()
    {
        ClusterTotals few = Run(250, 1_000), many = Run(1_000, 1_000), busy = Run(1_000, 4_000);

        Assert.InRange(many.LinkMessages / (double)few.LinkMessages, 0.9, 1.1);
        Assert.InRange(many.EtcdMessages / (double)few.EtcdMessages, 1, 4);
        Assert.InRange(busy.LinkMessages / (double)many.LinkMessages, 3.6, 4.1);
        Assert.InRange((busy.EtcdMessages - many.EtcdMessages) / 3_000.0, 1, 12);
    }

    private static ClusterTotals Run(int nodes, int transactions)
    {
        ClusterTotals run = new ClusterWorld().Run(TestSeed.Of(46), nodes, transactions);
        Assert.Equal((transactions + 1, 1, 2, 0), (run.Committed, run.RolledBack, run.Takeovers, run.MixedOrInDoubt));
        return run;
    }
}
