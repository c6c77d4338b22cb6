using System.Runtime.CompilerServices;
using Ccr.Protocol.Messages;
using Ccr.TestSupport.Core;

namespace Ccr.AtomicActions.Tests;

/// <summary>What a lane keeps in memory of the actions that have ended (I12).</summary>
public sealed class KeptOutcomeTests
{
    [Fact]
    public void AnOutcomeThatIsKeptHoldsNoneOfThoseThatWereAcknowledgedAfterIt()
    {
        Cluster cluster = new(null, "tokyo");
        Commit(cluster); // its Client never says that it knows
        WeakReference acknowledged = Acknowledged(cluster);
        GC.Collect();
        Assert.False(acknowledged.IsAlive);
        Assert.Single(cluster["tokyo"].Lane.Ended.All);
    }

    [Fact]
    public void ACommitThatRecoveryHasFinishedNeedsItsBranchesNoMore()
    {
        Cluster cluster = new(null, "tokyo", "osaka");
        FakeClient client = new(cluster["tokyo"]);
        client.Open("tokyo.files", "osaka.files");
        cluster.Run();
        client.Close();
        cluster.Run();
        Restart();
        cluster["tokyo"].Force();
        cluster["osaka"].Crash();

        Restart();

        Assert.Equal(Outcome.Committed, cluster["tokyo"].Lane.Ended.Find(client.Action)?.Outcome);

        void Restart()
        {
            cluster["tokyo"].Crash();
            cluster["tokyo"].Start();
            cluster.Run();
            cluster.Advance(200_000);
        }
    }

    // A method of its own: nothing of it is on the stack when the collector looks.
    [MethodImpl(MethodImplOptions.NoInlining)]
    private static WeakReference Acknowledged(Cluster cluster)
    {
        FakeClient client = Commit(cluster);
        WeakReference outcome = new(cluster["tokyo"].Lane.Ended.Find(client.Action));
        Assert.True(outcome.IsAlive);
        client.Acknowledge();
        cluster.Run();
        return outcome;
    }

    private static FakeClient Commit(Cluster cluster)
    {
        FakeClient client = new(cluster["tokyo"]);
        client.Open("tokyo.files");
        cluster.Run();
        client.Close();
        cluster.Run();
        return client;
    }
}
