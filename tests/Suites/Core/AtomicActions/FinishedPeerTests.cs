using Ccr.AtomicActions.Contract;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.TestSupport.Core;

namespace Ccr.AtomicActions.Tests;

/// <summary>A subordinate in doubt hears that a start of its superior has ended without a live record.</summary>
public sealed class FinishedPeerTests
{
    private readonly Cluster _cluster = new(null, "tokyo", "osaka");

    private Node Tokyo => _cluster["tokyo"];

    private FakeServer OsakaFiles => _cluster["osaka"].Servers[0];

    [Theory]
    [InlineData(0u)]
    [InlineData(1u)]
    public void The_promised_start_or_a_later_one_means_rollback(uint later)
    {
        ManagerIdentity promised = Vote();
        Tokyo.Crash();

        Tell(promised with { Epoch = promised.Epoch + later });

        Assert.False(Assert.Single(OsakaFiles.Ends).Committed);
        Assert.Equal(0, _cluster["osaka"].Lane.LiveCount);
    }

    [Fact]
    public void An_earlier_start_and_another_log_say_nothing()
    {
        Tokyo.Crash();
        Tokyo.Start();
        _cluster.Run();
        ManagerIdentity promised = Vote();
        Tokyo.Crash();

        Tell(promised with { Epoch = promised.Epoch - 1 });
        Tell(promised with { Log = new LogIdentity(4_711) });
        Tell(promised with { Node = NodeName.Parse("nara") });

        Assert.Single(OsakaFiles.Prepared);
        Assert.Empty(OsakaFiles.Ends);
    }

    private ManagerIdentity Vote()
    {
        FakeClient client = new(Tokyo);
        client.Open("tokyo.files", "osaka.files");
        _cluster.Run();
        Tokyo.Servers[0].Silent = order => order is Prepare;
        client.Close();
        _cluster.Run();
        Assert.Single(OsakaFiles.Prepared);
        return Tokyo.Self;
    }

    private void Tell(ManagerIdentity last)
    {
        _cluster.Advance(10_000);
        _cluster["osaka"].Input(new PeerFinished(last));
        _cluster.Advance(10_000);
    }
}
