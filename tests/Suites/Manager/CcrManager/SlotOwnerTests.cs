using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Microsoft.Extensions.Time.Testing;

namespace Ccr.CcrManager.Tests;

/// <summary>The states and the policies of a slot's owner. The simulator runs it under faults.</summary>
public sealed class SlotOwnerTests
{
    private static readonly ManagerIdentity First = new(NodeName.Parse("shop-r1"), new LogIdentity(1), 1);

    private readonly FakeTimeProvider _time = new();

    [Theory]
    [InlineData("shop-r1", 1)]
    [InlineData("bank-r1", 3)]
    public void The_commit_of_another_start_or_node_does_not_answer_for_the_same_number(string node, uint epoch)
    {
        AtomicActionId logged = new(AeTitle.Of(NodeName.Parse(node)), Suffix.OfCounter(epoch, 7));
        AtomicActionId rejected = new(AeTitle.Of(NodeName.Parse("shop-r1")), Suffix.OfCounter(3, 7));
        LastCommits commits = new();

        commits.Add([logged], BatchFate.Written);
        commits.Add([rejected], BatchFate.Rejected);
        commits.Close();

        Assert.Equal((Outcome.Committed, Outcome.RolledBack), (commits.Of(logged), commits.Of(rejected)));
    }

    [Fact]
    public void A_failed_heartbeat_makes_it_unsure_and_only_a_long_silence_stops_transactions()
    {
        SlotOwner owner = Claiming();
        owner.Started(First);
        Assert.Null(owner.WhyFenced(First));

        owner.Observed(new(_time.GetTimestamp(), new IOException(), NeedsRecheck: true));
        Assert.Equal((SlotState.Unsure, null), (owner.State, owner.WhyUnavailable));
        Assert.Equal(SlotReasonKind.DatabaseDown, owner.WhyUnhealthy?.Kind);
        Assert.Equal(SlotReasonKind.MayBeFenced, owner.WhyFenced(First)?.Kind);

        _time.Advance(TimeSpan.FromSeconds(7));
        Assert.Equal(SlotReasonKind.DatabaseDown, owner.WhyUnavailable?.Kind);
        Assert.True(owner.IsDownFor(TimeSpan.FromSeconds(1)) && !owner.IsDownFor(TimeSpan.FromSeconds(3)));

        owner.Observed(new(_time.GetTimestamp()));
        Assert.Equal(SlotState.Running, owner.State);
    }

    [Fact]
    public void A_manager_that_is_fenced_during_its_start_admits_nothing()
    {
        SlotOwner owner = Claiming();
        owner.ManagerEnded("", hasLostLog: true);
        owner.Started(First);

        Assert.Equal((SlotReasonKind.NoSlot, null), (owner.WhyUnavailable?.Kind, owner.NextClaim));
        owner.Released();
        Assert.Equal(TimeSpan.FromMilliseconds(500), owner.NextClaim);
    }

    [Theory]
    [InlineData(nameof(SlotPolicy.ClaimOnce), true, false)]
    [InlineData(nameof(SlotPolicy.WaitForSlot), true, true)]
    [InlineData(nameof(SlotPolicy.WaitForSlot), false, false)]
    [InlineData(nameof(SlotPolicy.RunWithoutSlot), false, true)]
    public void The_policy_says_whether_it_claims_again(string policy, bool hasLostLog, bool claims)
    {
        SlotOwner owner = Claiming(Enum.Parse<SlotPolicy>(policy));
        owner.Started(First);

        Assert.Equal(!claims, owner.ManagerEnded("", hasLostLog));
        owner.Released();
        Assert.Equal(claims, owner.NextClaim is not null);
    }

    [Theory]
    [InlineData(nameof(SlotPolicy.ClaimOnce), true, false)]
    [InlineData(nameof(SlotPolicy.WaitForSlot), false, false)]
    [InlineData(nameof(SlotPolicy.RunWithoutSlot), false, true)]
    public void The_policy_says_what_transient_errors_do_to_the_start(string policy, bool fails, bool starts)
    {
        SlotOwner owner = Claiming(Enum.Parse<SlotPolicy>(policy));
        for (int attempt = 0; attempt < 3; attempt++)
        {
            Assert.False(owner.HasStarted);
            Assert.Equal((fails, !fails && attempt == 0), owner.ClaimFailed("busy", isTransient: true));
        }

        Assert.Equal(starts, owner.HasStarted);
    }

    [Fact]
    public void Only_a_young_slot_is_checked_and_only_after_a_pause()
    {
        SlotOwner owner = Claiming();
        owner.Started(First);
        owner.Used();
        Assert.False(owner.NeedsCheck(isTransaction: true));

        _time.Advance(TimeSpan.FromSeconds(1));
        Assert.True(owner.NeedsCheck(isTransaction: true));

        _time.Advance(TimeSpan.FromMinutes(10));
        Assert.True(owner.WasPaused);
        owner.Observed(new(_time.GetTimestamp()));
        Assert.False(owner.NeedsCheck(isTransaction: true));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void After_its_tables_were_emptied_a_slot_is_checked_without_a_pause(bool wereEmptied)
    {
        ManagerIdentity next = wereEmptied ? First with { Log = new(99) } : First with { Epoch = First.Epoch + 1 };
        SlotOwner owner = Claiming();
        owner.Claimed(First, new LastCommits());
        owner.Claimed(next, new LastCommits());
        owner.Started(next);
        owner.Used();

        Assert.Equal(wereEmptied, owner.NeedsCheck(isTransaction: true));
    }

    [Fact]
    public void An_outcome_is_in_doubt_once_its_log_is_forgotten()
    {
        (SlotOwner owner, LastCommits commits) = (Claiming(), new());
        AtomicActionId action = new(AeTitle.Of(First.Node), Suffix.OfCounter(1, 1));
        commits.Add([action], BatchFate.Written);
        commits.Close();
        owner.Claimed(First, commits);
        for (uint epoch = 2; epoch <= 9; epoch++)
        {
            Assert.Equal(Outcome.Committed, owner.OutcomeOf(First, action));
            owner.Claimed(First with { Epoch = epoch }, new());
        }

        Assert.Equal(Outcome.InDoubt, owner.OutcomeOf(First, action));
    }

    private SlotOwner Claiming(SlotPolicy policy = SlotPolicy.RunWithoutSlot)
    {
        SlotOwner owner = new(_time);
        owner.Chosen(new("orders", "orders") { DownAfter = TimeSpan.FromSeconds(5), MayBeDropped = true }, policy);
        owner.Observed(new(_time.GetTimestamp()));
        owner.ClaimBegun();
        return owner;
    }
}
