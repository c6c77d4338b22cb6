using Ccr.CcrManager.Operator;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Microsoft.Extensions.Time.Testing;

namespace Ccr.CcrManager.Tests;

/// <summary>Which rollbacks form one group, and how long and how many groups are kept.</summary>
public sealed class RecentRollbacksTests
{
    private static readonly AtomicActionId Action = new(AeTitle.Of(NodeName.Parse("tokyo")), Suffix.OfCounter(3, 42));

    private readonly FakeTimeProvider _time = new();

    [Theory]
    [InlineData(1, RefusalCode.Timeout, "tokyo:3.42 timed out after 15 ms.", "osaka-2:1.7 timed out after 9000 ms.")]
    [InlineData(1, RefusalCode.Deadlock, "'a/1' is held by tokyo:3.42.", "'b' is held by tokyo:3.43.")]
    [InlineData(2, RefusalCode.ServerLost, "Server store-1.files is lost.", "Server store-2.files is lost.")]
    [InlineData(2, RefusalCode.ServerLost, "tcp:10.0.0.1:7402 is closed.", "tcp:10.0.0.2:7402 is closed.")]
    [InlineData(2, RefusalCode.NoSuchServer, "No Server 'a' is registered.", "No Server 'b' is registered.")]
    public void Names_separate_reasons_and_numbers_do_not(int groups, RefusalCode code, string first, string second)
    {
        RecentRollbacks recent = new(_time);

        recent.Add(Action, new Refusal(code, first));
        _time.Advance(TimeSpan.FromSeconds(1));
        recent.Add(Action, new Refusal(code, second));

        Assert.Equal((groups, second), (recent.Read().Count, recent.Read()[0].Why.Text));
        Assert.Equal(2, recent.Read().Sum(one => one.Count));
    }

    [Fact]
    public void A_rollback_counts_for_an_hour()
    {
        RecentRollbacks recent = new(_time);
        Refusal why = new(RefusalCode.Timeout, "Late.");
        recent.Add(Action, why);
        _time.Advance(TimeSpan.FromMinutes(40));
        recent.Add(Action, why);
        Assert.Equal([new RollbackGroup(why, 2, 2_400_000, 0, Action)], recent.Read());

        _time.Advance(TimeSpan.FromMinutes(40));
        Assert.Equal([new RollbackGroup(why, 1, 2_400_000, 2_400_000, Action)], recent.Read());

        _time.Advance(TimeSpan.FromMinutes(40));
        Assert.Empty(recent.Read());
    }

    [Fact]
    public void A_flood_of_long_reasons_is_bounded_and_keeps_a_reason_that_recurs()
    {
        RecentRollbacks recent = new(_time);
        for (int i = 0; i < 500; i++)
        {
            _time.Advance(TimeSpan.FromMilliseconds(1));
            recent.Add(Action, new Refusal(RefusalCode.Resource, $"x{i}{new string('y', 4_000)}"));
            recent.Add(Action, new Refusal(RefusalCode.Timeout, "Late."));
        }

        Assert.Equal(RecentRollbacks.GroupsMax, recent.Read().Count);
        Assert.All(recent.Read(), one => Assert.InRange(one.Why.Text.Length, 1, 1_000));
        Assert.Equal(500, recent.Read().Single(one => one.Why.Code == RefusalCode.Timeout).Count);
    }
}
