using Ccr.AtomicActions;
using Ccr.AtomicActions.Contract;
using Ccr.AtomicActions.Tests;
using Ccr.Core.AtomicActions.Peers;
using Ccr.Core.Protocol.Messages.Link;
using Ccr.Core.Protocol.Messages.Session;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.TestSupport.Core;

namespace Ccr.Core.Tests.AtomicActions;

/// <summary>The managers' part of a call that the caller's database decides (ADR 0051).</summary>
public sealed class OfferedDecisionTests
{
    private readonly Cluster _cluster = new(null, "shop-r1", "bank-r1");
    private readonly List<CallQuestion> _questions = [];
    private readonly FakeDatabase _database;
    private readonly FakeClient _client;
    private bool _writes = true, _accepts = true;

    public OfferedDecisionTests()
    {
        (_database, _client) = (Bank.AddDatabase("own"), new FakeClient(Shop));
        Service.Owns.Add(_database);
        Service.Vote = Vote;
        _cluster.Drop = (_, message) =>
        {
            if (message is CallRequest request)
            {
                _questions.Add(request.Question);
            }

            return message is CallRequest;
        };
    }

    private Node Shop => _cluster["shop-r1"];

    private Node Bank => _cluster["bank-r1"];

    private FakeServer Service => Bank.Servers[0];

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Neither_log_gets_a_record(bool writes)
    {
        _writes = writes;
        OfferAnswered vote = Offer();
        Do(() => _client.Close());

        Assert.Equal((DecidedBy.CallerDatabase, writes), (vote.By, vote.Call is not null));
        Assert.False(_client.Last<DoneCommit>().IsUnconfirmed);
        Assert.Equal(writes ? [true] : [], _database.Ends.Select(end => end.Committed));
        Assert.Equal([0, 0], _cluster.Nodes.Select(node => node.Lane.Counters.Records));
        CommitTests.AssertIdle(_cluster);
    }

    [Theory]
    [InlineData("declined")]
    [InlineData("earlier release")]
    [InlineData("withdrawn")]
    public void Without_an_accepted_offer_the_logs_decide(string why)
    {
        (_accepts, Bank.DecidesCalls) = (why != "declined", why != "earlier release");
        OfferAnswered vote = Offer();
        vote = why == "withdrawn" ? Step(OfferStep.Withdraw) : vote;
        Do(() => _client.Close());

        Assert.Equal(DecidedBy.Logs, vote.By);
        Assert.IsType<LogReady>(Bank.Durable[0]);
        Assert.IsType<LogCommit>(Shop.Durable[0]);
        Assert.True(Assert.Single(_database.Ends).Committed);
    }

    [Fact]
    public void A_withdrawal_after_the_loss_of_the_link_rolls_back()
    {
        Offer();
        Do(() => Shop.BreakLinksTo(Bank, "reset"));

        Step(OfferStep.Withdraw);

        Assert.Equal(RefusalCode.AssociationLost, _client.Last<RolledBack>().Refusal.Code);
    }

    [Theory]
    [InlineData("disconnect", true)]
    [InlineData("leave", false)]
    [InlineData("crash", true)]
    [InlineData("crash", false)]
    public void After_the_vote_only_the_callers_database_ends_the_branch(string how, bool commits)
    {
        CallName? call = Offer().Call;
        Do(how switch
        {
            "disconnect" => _client.Leave,
            "leave" => () => Step(OfferStep.Leave),
            _ => (Action)Shop.Crash + Shop.Start,
        });
        Bank.Input(new PeerFinished(Shop.Self));
        _cluster.Advance(10 * new LaneOptions().ActionTimeoutMs);
        Assert.Empty(_database.Ends);

        Answer(Bank, commits);

        Assert.Equal(new CallQuestion(CallTopic.Decision, call), _questions[^1]);
        Assert.Equal(commits, Assert.Single(_database.Ends).Committed);
        CommitTests.AssertIdle(_cluster);
    }

    [Fact]
    public void A_service_without_a_record_cannot_confirm_a_commit_until_its_scan_lacks_the_branch()
    {
        Offer();
        Do((Action)Bank.Crash + Bank.Start + (() => _client.Close()));
        _cluster.Advance(5_000);
        Answer(Shop, isYes: false);
        _cluster.Advance(5_000);
        Assert.False(_client.Has<DoneCommit>());

        Answer(Shop, isYes: true);

        Assert.Equal(CallTopic.End, _questions[^1].Topic);
        Assert.True(_client.Has<DoneCommit>());
    }

    [Fact]
    public void A_manual_decision_is_a_hazard_that_the_caller_learns_of()
    {
        Offer();
        Do(() => new FakeClient(Bank).Send(new Resolve(1, _client.Action, null, Decision.Rollback, "root")));
        Do(() => _client.Close());
        _cluster.Advance(1_000);
        Answer(Shop, isYes: true);

        Assert.False(Assert.Single(_database.Ends).Committed);
        Assert.IsType<LogDamage>(Bank.Durable[0]);
        Assert.Equal(DamageKind.Hazard, Assert.Single(_client.Last<DoneCommit>().Damages).Kind);
    }

    private void Do(Action act)
    {
        act();
        _cluster.Run();
    }

    private void Answer(Node node, bool isYes) =>
        Do(() => node.Input(new CallAnswered(_questions[^1], CallAnswer.Of(isYes))));

    private OfferAnswered Offer()
    {
        Do(() => _client.Open(Service.Name));
        return Step(OfferStep.Offer);
    }

    private OfferAnswered Step(OfferStep step)
    {
        Do(() => _client.Send(new OfferDecision(_client.NextReference(), _client.Action, step)));
        return _client.Last<OfferAnswered>();
    }

    /// <summary>The service prepares its database's branch, and has no change of its own.</summary>
    private bool? Vote(AtomicActionId action)
    {
        if (_writes)
        {
            Prepare order = Service.Orders.OfType<Prepare>().Single();
            ApplicationBranch branch = new(_database.Name, new(AeTitle.Of(Bank.Name), Suffix.OfOctets("b"u8)), "");
            _database.Prepare(action, branch.Branch);
            Bank.FromSession(Service.Session, new Enlist(action, order.Branch, 0, [branch]));
            Bank.FromSession(
                Service.Session,
                new Prepared(action, order.Branch, [branch]) { NamesCaller = _accepts && order.Offer is not null });
        }

        return null;
    }
}
