using Ccr.Protocol;
using Ccr.Protocol.Apdus;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.TestSupport.Core;

namespace Ccr.AtomicActions.Tests;

/// <summary>A tree is at most 16 nodes deep (SEM-11): its sender counts, and its receiver too.</summary>
public sealed class TreeDepthTests
{
    private static readonly string[] Names = [.. Enumerable.Range(1, Limits.TreeDepthMax + 1).Select(n => $"n{n}")];

    [Fact]
    public void SixteenNodesInARowCommitAndASeventeenthIsRefused()
    {
        var cluster = new Cluster(null, Names);
        FakeClient client = CommitTests.OpenThreeDeep(cluster, Names[..^1]);
        FakeServer sixteenth = cluster[Names[^2]].Servers[0], seventeenth = cluster[Names[^1]].Servers[0];
        Assert.Single(sixteenth.Orders.OfType<Begin>());
        CommitTests.Extend(cluster, Names[^2], seventeenth.Name);
        Assert.Equal(RefusalCode.TooDeep, Assert.Single(sixteenth.Places).Refused!.Code);
        Assert.Empty(seventeenth.Orders);
        client.Close();
        cluster.Run();
        Assert.True(client.Has<DoneCommit>());
        Assert.All(cluster.Nodes.SkipLast(1), n => Assert.True(Assert.Single(n.Servers[0].Ends).Committed));
    }

    [Theory]
    [InlineData(Limits.TreeDepthMax - 1, false)]
    [InlineData(Limits.TreeDepthMax, true)]
    public void ASubordinateRefusesWhatASuperiorDidNotCount(int above, bool refused)
    {
        var cluster = new Cluster(null, "tokyo", "osaka")
        {
            Rewrite = (_, message) => message is Data { Apdu: BeginRi begin } data
                && begin.User.Profile() is BeginData said
                ? data with { Apdu = begin with { User = UserData.Of(said with { Path = Path(above) }) } }
                : message,
        };
        var client = new FakeClient(cluster["tokyo"]);
        client.Open("osaka.files");
        cluster.Run();
        ServerPlace place = Assert.Single(client.Last<TransOpenAck>().Places);
        Assert.Equal(refused ? RefusalCode.TooDeep : null, place.Refused?.Code);
        Assert.Equal(refused ? 0 : 1, cluster["osaka"].Servers[0].Orders.Count);
    }

    private static NodeName[] Path(int above) =>
        [.. Names.Take(above - 1).Select(NodeName.Parse), NodeName.Parse("tokyo")];
}
