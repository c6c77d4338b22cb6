using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.TestSupport.Core;

namespace Ccr.AtomicActions.Tests;

/// <summary>The commit request overtakes the Enlist of a service on the same node (SEM-5).</summary>
public sealed class DeclinedOnePhaseTests
{
    private readonly Cluster _cluster = new(null, "tokyo");
    private readonly FakeDatabase _stock;
    private readonly FakeClient _client;
    private readonly Enlist _enlist;

    public DeclinedOnePhaseTests()
    {
        _stock = Tokyo.AddDatabase("stock");
        Service.Owns.Add(_stock);
        CommitOnePhase? ordered = null;
        Service.Silent = order => order is CommitOnePhase one && (ordered = one) is not null;
        _client = new FakeClient(Tokyo);
        _client.Open(Service.Name);
        _cluster.Run();
        _client.Close();
        _cluster.Run();
        BranchId branch = new(AeTitle.Of(Tokyo.Name), Suffix.OfOctets("s"u8));
        _enlist = new Enlist(_client.Action, ordered!.Branch, 0, [new ApplicationBranch(_stock.Name, branch, "")]);
        Tokyo.FromSession(Service.Session, _enlist);
    }

    private Node Tokyo => _cluster["tokyo"];

    private FakeServer Service => Tokyo.Servers[0];

    [Theory]
    [InlineData(null, true)]
    [InlineData(true, true)]
    [InlineData(false, false)]
    public void TheVoteDecides(bool? vote, bool commits)
    {
        Service.Vote = action =>
        {
            _stock.Prepare(action, _enlist.Branches[0].Branch);
            Tokyo.FromSession(Service.Session, new Prepared(action, _enlist.Branch, _enlist.Branches));
            return vote;
        };

        Decline();

        Assert.Equal((commits, !commits), (_client.Has<DoneCommit>(), _client.Has<RolledBack>()));
        Assert.Equal(commits, Assert.Single(_stock.Ends).Committed);
        CommitTests.AssertIdle(_cluster);
    }

    [Fact]
    public void AServiceThatIsLostBeforeItsVoteRollsBack()
    {
        Service.Silent = order => order is Prepare;
        Decline();

        Service.Crash();
        _cluster.Run();

        Assert.Equal(RefusalCode.ServerLost, _client.Last<RolledBack>().Refusal.Code);
    }

    private void Decline()
    {
        Tokyo.FromSession(Service.Session, new Begun(Service.Name, _enlist.Action, _enlist.Branch!));
        Tokyo.FromSession(Service.Session, _enlist);
        _cluster.Run();
    }
}
