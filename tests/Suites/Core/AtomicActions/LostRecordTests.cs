using Ccr.Core.Protocol.Messages.Profile;
using Ccr.Protocol.Messages;
using Ccr.TestSupport.Core;

namespace Ccr.Core.Tests.AtomicActions;

/// <summary>The manager carries what a Server needs to tell an ended branch from a lost one (SEM-24).</summary>
public sealed class LostRecordTests
{
    private static readonly JournalPosition First = new(1, 7), Second = new(2, 9);

    [Fact]
    public void TheOrderToCommitRepeatsThePositionOfTheVoteAfterARestart()
    {
        (Cluster cluster, FakeServer server) = Start("tokyo", "osaka");
        var client = new FakeClient(cluster["tokyo"]);
        client.Open("tokyo.files", "osaka.files");
        cluster.Run();
        server.Silent = order => order is Commit;
        client.Close();
        cluster.Run();
        cluster["tokyo"].Crash();
        server.Orders.Clear();
        server.Starts = [Second];

        cluster["tokyo"].Start();
        cluster.Run();

        Assert.Equal(First, server.Orders.OfType<Commit>().First().Prepared);
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public void AOnePhaseCommitWithoutARecordIsRolledBackOnlyIfItsStartIsWhole(bool isWhole, bool managerRestarts)
    {
        (Cluster cluster, FakeServer server) = Start("tokyo");
        var client = new FakeClient(cluster["tokyo"]);
        client.Open("tokyo.files");
        cluster.Run();
        server.Silent = order => order is CommitOnePhase;
        client.Close();
        cluster.Run();
        server.Crash();
        cluster.Run();
        server.Starts = isWhole ? [Second, First] : [Second];
        Restart();
        server.Start();
        cluster.Run();
        Restart();

        var again = new FakeClient(cluster["tokyo"]);
        again.Ask(client.Action);
        cluster.Run();

        Assert.Equal(isWhole, again.Received.Any(answer => answer is OutcomeIs { Outcome: Outcome.RolledBack }));
        Assert.NotEmpty(again.Received);

        void Restart()
        {
            if (managerRestarts)
            {
                cluster["tokyo"].Crash();
                cluster["tokyo"].Start();
                cluster.Run();
            }
        }
    }

    private static (Cluster Cluster, FakeServer Server) Start(params string[] nodes)
    {
        var cluster = new Cluster(null, nodes);
        FakeServer server = cluster["tokyo"].Servers[0];
        server.Crash();
        server.Starts = [First];
        server.Start();
        cluster.Run();
        return (cluster, server);
    }
}
