using Ccr.AtomicActions.Contract;
using Ccr.Protocol;
using Ccr.Protocol.Ber;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.TestSupport.Core;

namespace Ccr.AtomicActions.Tests;

/// <summary>However much goes wrong in one action, a record of the log and a frame can take the report.</summary>
public sealed class ManyDamagesTests
{
    private static readonly string Long = new('x', 4_000);

    [Fact]
    public void DamageInManyBranchesFitsARecordAndAFrame()
    {
        const int Servers = 600;
        var cluster = new Cluster(null, "tokyo");
        for (int i = 0; i < Servers; i++)
        {
            FakeServer server = cluster["tokyo"].AddServer($"s{i}");
            (server.CommitAnswer, server.CommitText) = (DoneOutcome.Mix, Long);
        }

        cluster.Run();
        var client = new FakeClient(cluster["tokyo"]);
        client.Open([.. cluster["tokyo"].Servers.Skip(1).Select(server => server.Name)]);
        cluster.Run();
        client.Close();
        cluster.Run();
        DoneCommit told = client.Last<DoneCommit>();
        Assert.Equal(Servers, told.Damages.Count);
        Assert.Contains(Long, told.Damages[0].Text, StringComparison.Ordinal);
        Assert.InRange(OctetsOf(told), 1, Limits.FrameOctetsMax);
        Assert.InRange(OctetsOf(cluster["tokyo"].Durable.OfType<LogDamage>().Last()), 1, Limits.FrameOctetsMax);
    }

    [Fact]
    public void APeerThatReportsDamageWithoutEndIsAnsweredAndDoesNotFillTheLogsRecord()
    {
        var cluster = new Cluster(null, "tokyo");
        NodeName osaka = NodeName.Parse("osaka");
        AtomicActionId action = cluster.NextAction(cluster["tokyo"]);
        for (int i = 1; i <= Limits.BranchesPerActionMax + 100; i++)
        {
            var branch = new BranchId(AeTitle.Of(osaka), Suffix.OfInteger(i));
            var damage = new Damage(osaka, branch, DamageKind.Mix, DamageTaken.Committed, Long);
            cluster["tokyo"].Input(new NodeReceived(osaka, new DamageReport(action, damage)));
        }

        cluster.Run();
        LogDamage last = cluster["tokyo"].Durable.OfType<LogDamage>().Last();
        Assert.Equal(Limits.BranchesPerActionMax, last.Damages.Count);
        Assert.InRange(OctetsOf(last), 1, Limits.FrameOctetsMax);
    }

    private static int OctetsOf(IBerMessage message)
    {
        var writer = new BerWriter();
        message.Write(writer);
        return writer.Length;
    }
}
