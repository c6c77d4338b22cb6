using Ccr.Resources.Databases;
using Ccr.Resources.Xa;

namespace Ccr.Runtime.Tests;

/// <summary>What a promoted server may lack: the commits of a gap, and the last heartbeats (ADR 0046).</summary>
public sealed class GapRuleTests
{
    private const string Old = "a-b-c", Promoted = "d-b-c";

    private static readonly ServerTimeline Before = new("", "7", 255, 0);
    private static readonly StandbyGap Gap = StandbyGap.OfKey(new("636731b3-a7ff-6b00-0000-800000000105"));

    [Fact]
    public void Format_1_keeps_its_key()
    {
        Assert.Equal((true, DateTimeOffset.FromUnixTimeSeconds(0x6b000000)), (Gap.IsOpen, Gap.Since));
        Assert.All([Gap, Gap.ClosedAt(800)], gap => Assert.Equal(gap, StandbyGap.OfKey(gap.Key)));
    }

    [Fact]
    public void Only_a_closed_gap_is_kept_and_only_by_the_next_server_that_has_reached_its_end()
    {
        ServerTimeline next = Before with { Number = 256, Replayed = 800 };

        Assert.True(Gap.ClosedAt(800).IsKeptBy("stock", next));
        Assert.False(Gap.ClosedAt(808).IsKeptBy("stock", next));
        Assert.False(Gap.ClosedAt(800).IsKeptBy("stock", next with { Number = 257 }));
        Assert.False(Gap.IsKeptBy("stock", next));
        Assert.Equal(1, Gap.PromotionsUntil("stock", next));
        Assert.Equal(-1, Gap.PromotionsUntil("orders", next));
        Assert.Equal(-1, Gap.PromotionsUntil("stock", next with { System = "8" }));
    }

    [Theory]
    [InlineData(0, Old, false, true)]
    [InlineData(6, Promoted, true, true)]
    [InlineData(7, Promoted, true, false)]
    [InlineData(1, Promoted, false, false)]
    [InlineData(1, Old, true, false)]
    public void Only_a_promoted_standby_may_lack_some_heartbeats(int lost, string origin, bool hadStandby, bool isOk)
    {
        RecentBeats beats = new(taken: 0, Old);
        Assert.All(Enumerable.Range(0, 20), beat => Assert.True(beats.TryAdd(beat, Old, hadStandby)));

        Assert.Equal(isOk, beats.TryAdd(20 - lost, origin, hasStandby: false));
        Assert.True(beats.TryAdd(21 - lost, origin, hasStandby: false));
    }
}
