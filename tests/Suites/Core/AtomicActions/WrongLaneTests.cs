using Ccr.AtomicActions.Contract;
using Ccr.Protocol;
using Ccr.Protocol.Apdus;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.TestSupport.Core;

namespace Ccr.AtomicActions.Tests;

/// <summary>Only the lane of an action knows its outcome, and C-RECOVER counts only for the branch it names.</summary>
public sealed class WrongLaneTests
{
    private static readonly ManagerIdentity Tokyo = new(NodeName.Parse("tokyo"), new LogIdentity(1), 2);
    private static readonly ManagerIdentity Osaka = new(NodeName.Parse("osaka"), new LogIdentity(2), 2);

    /// <summary>The same action is asked for after restarts with different numbers of lanes.</summary>
    [Theory]
    [InlineData(RecoveryState.Ready, RecoveryState.Unknown)]
    [InlineData(RecoveryState.Commit, RecoveryState.Done)]
    internal void OnlyTheLaneOfTheActionAnswers(RecoveryState asked, RecoveryState answer)
    {
        var action = new AtomicActionId(AeTitle.Of(Tokyo.Node), Suffix.OfCounter(1, 7));
        var superior = PartyName.Of(action.Owner);
        var recover = new RecoverRi(superior, action.Suffix, superior, Suffix.OfCounter(1, 1), asked);
        (ManagerIdentity self, ManagerIdentity peer) = asked == RecoveryState.Ready ? (Tokyo, Osaka) : (Osaka, Tokyo);
        foreach (int lanes in (int[])[1, 2, 3, 8])
        {
            for (int index = 0; index < lanes; index++)
            {
                LinkMessage reply = Ask(new Lane(index, lanes, new LaneOptions()), self, peer, recover);
                if (index == action.LaneOf(lanes))
                {
                    Assert.Equal(answer, Assert.IsType<RecoverRc>(Assert.IsType<Data>(reply).Apdu).State);
                }
                else
                {
                    Assert.Contains("lane", Assert.IsType<Abort>(reply).Refusal.Text, StringComparison.Ordinal);
                }
            }
        }
    }

    /// <summary>osaka is in doubt, and gets a decision about another action in place of tokyo's.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void RecoveryOfAnotherActionDoesNotDecideTheBranchOfTheAssociation(bool committed)
    {
        var cluster = new Cluster(null, "tokyo", "osaka");
        var client = new FakeClient(cluster["tokyo"]);
        client.Open("tokyo.files", "osaka.files");
        cluster.Run();
        cluster.Drop = (_, message) => message is Data { Apdu: CommitRi }
            || (!committed && message is Data { Apdu: ReadyRi });
        client.Close();
        cluster.Run();
        cluster["tokyo"].Crash();
        cluster["tokyo"].Start();
        int replaced = 0;
        Suffix other = Suffix.OfCounter(1, 999);
        cluster.Rewrite = (from, message) => (from.Name.Value, message) switch
        {
            ("tokyo", Data { Apdu: RecoverRi ri } data) => Replace(
                data, new RecoverRc(ri.Owner, other, ri.Initiator, ri.BranchSuffix, RecoveryState.Unknown)),
            ("tokyo", Data { Apdu: RecoverRc rc } data) => Replace(
                data, new RecoverRi(rc.Owner, other, rc.Initiator, rc.BranchSuffix, RecoveryState.Commit)),
            _ => message,
        };
        cluster.Advance(60_000);
        Assert.NotEqual(0, replaced);
        Assert.Equal(1, cluster["osaka"].Lane.LiveCount);

        cluster.Rewrite = (_, message) => message;
        cluster.Advance(200_000);
        Assert.Equal(0, cluster["osaka"].Lane.LiveCount);

        LinkMessage Replace(Data data, Apdu apdu)
        {
            replaced++;
            return new Data(data.Association, apdu);
        }
    }

    private static LinkMessage Ask(Lane lane, ManagerIdentity self, ManagerIdentity peer, RecoverRi recover)
    {
        var link = new LinkId(1);
        long association = (1 << 16) + lane.Index;
        var initialize = new InitializeRi(VersionNumber.Version2, CcrRequirements.StaticCommitment, true);
        List<Output> outputs = [];
        lane.Step(new Restarted(self, [], []), outputs);
        lane.Step(new LinkUp(link, peer, 1, false, "peer:1"), outputs);
        lane.Step(new LinkReceived(link, new Associate(association, initialize)), outputs);
        outputs = [];
        lane.Step(new LinkReceived(link, new Data(association, recover)), outputs);
        return Assert.Single(outputs.OfType<SendOnLink>()).Message;
    }
}
