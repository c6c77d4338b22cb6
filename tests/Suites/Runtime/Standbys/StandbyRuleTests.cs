using Ccr.Protocol.Names;
using Ccr.Resources.Xa;

namespace Ccr.Runtime.Tests;

/// <summary>When a standby is left out, and which commits count as lost (ADR 0046).</summary>
public sealed class StandbyRuleTests
{
    private const long All = long.MaxValue;

    private readonly StandbySet _set = new("stock", "Grant it.");
    private long _nowMs, _flushed = 100;

    [Fact]
    public void A_stalled_standby_is_left_out_until_it_has_caught_up()
    {
        Read(0, 50);
        Read(KnownStandby.StallMs - 1, 50);
        Assert.Equal(50, _set.Awaited);
        Read(1, 50);
        Assert.Equal((All, 50), (_set.Awaited, _set.Confirmed));

        _flushed = 200;
        Read(100, 100);
        Assert.Contains("has not caught up", _set.WhyLeftOut(_nowMs));
        Read(100, 200);
        Assert.Equal((200, null), (_set.Awaited, _set.WhyLeftOut(_nowMs)));
    }

    [Fact]
    public void A_standby_is_slow_at_three_of_five_positions_and_returns_when_most_are_fast()
    {
        Assert.Equal([true, true, true, false], ((int[])[600, 10, 600, 600]).Select(IsAwaitedAfter));
        Assert.Contains("usually more than 500 ms", _set.WhyLeftOut(_nowMs));
        Assert.Equal([false, true], ((int[])[10, 10]).Select(IsAwaitedAfter));
    }

    [Fact]
    public void A_slow_standby_of_an_idle_server_gets_one_more_try()
    {
        Assert.False(((int[])[600, 600, 600]).Select(IsAwaitedAfter).ToArray()[^1]);
        Read(10_000, _flushed);
        Assert.Null(_set.WhyLeftOut(_nowMs));
        Assert.False(IsAwaitedAfter(600));
    }

    [Fact]
    public void Rare_readings_blame_no_standby()
    {
        for (int i = 0; i < 10; i++)
        {
            Read(60_000, (_flushed += 100) - 1);
            Assert.Null(_set.WhyLeftOut(_nowMs));
        }
    }

    [Fact]
    public void A_disconnected_standby_is_awaited_for_a_moment_and_forgotten_much_later()
    {
        Read(0, 100);
        Read(10, null);
        Assert.Equal(100, _set.Awaited);
        Read(KnownStandby.StallMs, null);
        Assert.Equal((All, 100), (_set.Awaited, _set.Confirmed));
        Assert.Contains("disconnected", _set.WhyLeftOut(_nowMs));
        Read(KnownStandby.ForgottenMs, null);
        Assert.True(_set.NeedsNoWait);
    }

    [Fact]
    public void A_standby_that_stalls_for_most_of_the_time_is_left_out_until_that_is_rare()
    {
        bool[] awaited = [.. Enumerable.Range(0, 4).Select(_ =>
        {
            Assert.All((int[])[300, 300, 300, 300], lagMs => Assert.True(IsAwaitedAfter(lagMs)));
            return IsAwaitedAfter(2_500);
        })];

        Assert.Equal([true, true, true, false], awaited);
        Assert.Contains("for most of the time", _set.WhyLeftOut(_nowMs));
        Read(20_000, _flushed);
        Assert.Null(_set.WhyLeftOut(_nowMs));
    }

    [Fact]
    public void A_standby_that_the_server_expects_is_left_out_until_the_server_forgets_it()
    {
        Receiver missing = new("", "", "far", ReceiverKind.Missing, 40) { Why = "its slot is inactive." };
        _set.Take(new StandbyReading("a/f/", _flushed, [missing]), _ => false, 0, 0);
        Assert.Equal((All, 40), (_set.Awaited, _set.Confirmed));

        _nowMs = 2 * KnownStandby.ForgottenMs;
        _set.Take(new StandbyReading("a/f/", _flushed, [missing]), _ => false, _nowMs, _nowMs);
        Assert.Contains("standby far, because its slot is inactive.", _set.WhyLeftOut(_nowMs));
        Read(1, null);
        Assert.True(_set.NeedsNoWait);
    }

    [Theory]
    [InlineData(2, 300, true, false)]
    [InlineData(2, 299, true, true)]
    [InlineData(2, 299, false, true)]
    [InlineData(2, 0, true, false)] // the promoted server has restarted, and no longer says what it has replayed
    [InlineData(2, 0, false, true)]
    [InlineData(3, 900, false, true)] // the position is that of the second promotion
    public void A_commit_is_lost_unless_the_promoted_server_must_have_it(
        int timeline, long replayed, bool isComplete, bool isLost)
    {
        Reign reign = new(new("a", "7", 1, 0));
        reign.End = Succession.Of(reign.Timeline, new("b", "7", timeline, replayed), confirmed: 200);

        Assert.Equal(isLost, new Replication(reign, 300, IsRead: true, isComplete).MayBeLost);
    }

    [Fact]
    public void A_long_loss_is_dated_from_before_its_first_commit()
    {
        SteppedClock clock = new();
        (EndedBranches ended, Reign reign) = (new("stock", clock), new(new("a", "7", 1, 0)));
        for (ulong second = 1; second <= 20_000; second++)
        {
            clock.Now = DateTimeOffset.UnixEpoch.AddSeconds(second);
            AtomicActionId id = new(AeTitle.Of(NodeName.Parse("shop")), Suffix.OfCounter(1, second));
            ended.Add(new(id, $"{second}", Commits: true, new(reign, (long)second, IsRead: true, IsComplete: false)));
        }

        Assert.Null(ended.FindLoss());
        reign.End = Succession.Of(reign.Timeline, new("b", "7", 2, 18_005), confirmed: 0);
        EndedBranches.Loss loss = ended.FindLoss()!;
        Assert.Contains("from 1970-01-01 05:00:01 to 1970-01-01 05:33:20 UTC", loss.Text);
        ended.Forget(loss);
        Assert.Null(ended.FindLoss());
    }

    /// <summary>The standby needs so long for a new position.</summary>
    private bool IsAwaitedAfter(int lagMs)
    {
        long before = _flushed;
        _flushed += 100;
        Read(1, before);
        Read(lagMs, before);
        Read(1, _flushed);
        return _set.Awaited != All;
    }

    private void Read(long afterMs, long? position)
    {
        _nowMs += afterMs;
        Receiver[] receivers = position is { } at ? [new("1", "replica", "", ReceiverKind.Asynchronous, at)] : [];
        _set.Take(new StandbyReading("a/f/1", _flushed, receivers), _ => false, _nowMs, _nowMs);
    }

    private sealed class SteppedClock : TimeProvider
    {
        public DateTimeOffset Now { get; set; }

        public override DateTimeOffset GetUtcNow() => Now;
    }
}
