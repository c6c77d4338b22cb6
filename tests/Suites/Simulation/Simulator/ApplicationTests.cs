using Ccr.ApplicationSimulation.World;
using static Ccr.Simulation.Tests.ApplicationSeeds;

namespace Ccr.Simulation.Tests;

/// <summary>Whole AddCcr applications on model databases.</summary>
public sealed class ApplicationTests
{
    private static readonly string[] s_required =
    [
        "told Committed", "told RolledBack", "told Unknown", "retry", "message delivered", "failover", "restore",
        "clone", "statements for standalone branches", "fault StandbyStall", "snapshot", "fault Promotion",
        "fault StandbyLeaves", "fault AsynchronousPromotion", "fault Switchover", "fault RestartAfterPromotion",
        "split, reported", "charge", "refund", "ignored error of the provider", "local handler",
        .. Enum.GetValues<Fault>().Select(fault => $"fault {fault}"),
    ];

    [Fact]
    [Trait("Category", "Integration")]
    public async Task A_few_seeds_hold_and_each_runs_the_same_way_alone()
    {
        SeedResult[] together = await HoldAsync(1, 20, jobs: 1);

        SeedResult alone = Assert.Single(await HoldAsync(20, 20, jobs: 1));

        Assert.Equal(together[^1].Hash, alone.Hash);
        Assert.Equal(together.Length, together.DistinctBy(one => one.Hash).Count());
        Assert.Contains("told Committed", alone.Transcript, StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task Two_hundred_seeds_hold_and_reach_every_kind_of_event() =>
        Assert.Empty(s_required.Except(await EventsAsync(21, 220, hasServices: false)));
}
