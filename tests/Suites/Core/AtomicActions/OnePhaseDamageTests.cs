using Ccr.AtomicActions.Contract;
using Ccr.Protocol.Messages;
using Ccr.TestSupport.Core;

namespace Ccr.AtomicActions.Tests;

/// <summary>A one-phase commit reports what happened, whichever side crashes (SEM-4, SEM-5).</summary>
public sealed class OnePhaseDamageTests
{
    private readonly Cluster _cluster = new(null, "tokyo");
    private readonly FakeClient _client;

    public OnePhaseDamageTests()
    {
        _client = new FakeClient(Tokyo);
        _client.Open(Server.Name);
        _cluster.Run();
    }

    private Node Tokyo => _cluster["tokyo"];

    private FakeServer Server => Tokyo.Servers[0];

    [Theory]
    [InlineData(DamageKind.Mix)]
    [InlineData(DamageKind.Hazard)]
    public void NobodyIsToldBeforeTheDamageIsDurable(DamageKind kind)
    {
        _cluster.HoldForce = _ => Server.Kept.Count > 0;
        Commit(kind);
        Assert.Single(_client.Received);
        Assert.Single(Server.Kept);

        Tokyo.Force();
        _cluster.Run();

        AssertTold(kind);
        AssertRecorded(kind);
    }

    [Theory]
    [InlineData(DamageKind.Mix)]
    [InlineData(DamageKind.Hazard)]
    public void AServerThatCrashesBeforeItsAnswerReportsTheDamageLater(DamageKind kind)
    {
        Server.Silent = one => one is CommitOnePhase;
        Commit(kind);
        BranchMessage order = Server.Orders[^1];
        Server.Kept[(order.Action, order.Branch)] = (true, Tokyo.Self);
        Server.Crash();
        _cluster.Run();

        Server.Start();
        _cluster.Run();

        AssertTold(kind);
        AssertRecorded(kind);
    }

    [Theory]
    [InlineData(DamageKind.Mix, Outcome.Committed)]
    [InlineData(DamageKind.Hazard, Outcome.Forgotten)]
    public void AManagerThatCrashesBeforeItsRecordLearnsOfTheDamageAgain(DamageKind kind, Outcome outcome)
    {
        _cluster.CrashBefore = (_, output) => output is Append && Server.Kept.Count > 0;
        Commit(kind);
        Assert.False(Tokyo.IsUp);
        _cluster.CrashBefore = (_, _) => false;

        Tokyo.Start();
        _cluster.Run();

        AssertRecorded(kind);
        OutcomeIs answer = Ask();
        Assert.Equal((outcome, kind), (answer.Outcome, Assert.Single(answer.Damages).Kind));
    }

    [Theory]
    [InlineData(DamageKind.Mix, Outcome.Committed)]
    [InlineData(DamageKind.Hazard, Outcome.Forgotten)]
    public void NoRollbackIsPresumedAfterTheDamageIsForgotten(DamageKind kind, Outcome outcome)
    {
        Commit(kind);
        Restart();
        AssertRecorded(kind);
        Assert.Equal(outcome, Ask().Outcome);

        new FakeClient(Tokyo).Send(new ForgetDamage(1, _client.Action, "root"));
        _cluster.Run();
        Restart();

        Assert.Empty(Tokyo.Lane.Describe(null, held: true));
        Assert.Equal(outcome, Ask().Outcome);
    }

    [Fact]
    public void ARefusalThatCrossesTheOrderKeepsItsCode()
    {
        Server.Silent = one => one is CommitOnePhase;
        Commit(null);
        var why = new Refusal(RefusalCode.EffectOutside, "A write was committed outside the transaction.");

        BranchMessage order = Server.Orders[^1];
        Tokyo.FromSession(Server.Session, new BranchRefused(Server.Name, order.Action, order.Branch, why));
        _cluster.Run();

        Assert.Equal(why, _client.Last<RolledBack>().Refusal);
    }

    private void Commit(DamageKind? kind)
    {
        (Server.OnePhaseDamage, Server.CommitText) = (kind, "2 of 3 files");
        _client.Close();
        _cluster.Run();
    }

    private void Restart()
    {
        Tokyo.Crash();
        _cluster.Run();
        Tokyo.Start();
        _cluster.Run();
    }

    private OutcomeIs Ask()
    {
        var asker = new FakeClient(Tokyo);
        asker.Ask(_client.Action);
        _cluster.Run();
        return asker.Last<OutcomeIs>();
    }

    private void AssertTold(DamageKind kind)
    {
        Assert.False(_client.Has<RolledBack>());
        if (kind == DamageKind.Mix)
        {
            Assert.Equal(kind, Assert.Single(_client.Last<DoneCommit>().Damages).Kind);
            return;
        }

        Assert.False(_client.Has<DoneCommit>());
        Assert.Equal(RefusalCode.OutcomeForgotten, _client.Last<RequestRefused>().Refusal.Code);
    }

    private void AssertRecorded(DamageKind kind)
    {
        LogDamage record = Assert.Single(Tokyo.Durable.OfType<LogDamage>());
        Assert.Equal(kind == DamageKind.Mix ? Outcome.Committed : Outcome.InDoubt, record.Outcome);
        Damage damage = Assert.Single(Assert.Single(Tokyo.Lane.Describe(null, held: true)).Damages);
        Assert.Equal((kind, "Server tokyo.files: 2 of 3 files"), (damage.Kind, damage.Text));
        Assert.Empty(Server.Kept);
    }
}
