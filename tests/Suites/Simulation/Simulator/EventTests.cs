using Ccr.Simulation.Store;

namespace Ccr.Simulation.Tests;

/// <summary>Replicas go through ordinary events, and need no person (ADR 0030).</summary>
[Trait("Category", "Integration")]
public sealed class EventTests
{
    private static readonly string[] s_required =
    [
        "deployments that add a database", "deployments that remove a database", "scalings to zero", "server restarts",
        "switchovers with a proof", "switchovers without a proof", "upgrades of the store",
        "upgrades of another server", "tables rebuilt", "clones", "kills", "committed by recovery",
        "rolled back by recovery", "slots recovered in part", "slots retired", "slots with a new log",
    ];

    [Fact]
    public void A_seed_holds_and_runs_the_same_way_each_time()
    {
        StoreResult result = StoreWorld.Run(1, isWritten: true, hasEvents: true);

        Assert.Null(result.Sentence);
        Assert.Contains("told committed", result.Transcript, StringComparison.Ordinal);
        Assert.Equal(result.Transcript, StoreWorld.Run(1, isWritten: true, hasEvents: true).Transcript);
    }

    [Fact]
    [Trait("Category", "Long")]
    public void Twenty_seeds_hold_and_reach_every_kind_of_event() => Hold(2, 21);

    [Fact]
    [Trait("Category", "Long")]
    public void Five_hundred_seeds_hold() => Hold(22, 521);

    [Theory]
    [Trait("Category", "Long")]
    [InlineData(nameof(StoreFault.CloneHasSameMachine), "^I[19]: ")]
    [InlineData(nameof(StoreFault.ProofIsNotRecorded), "^V1: ")]
    [InlineData(nameof(StoreFault.RetirementDoesNothing), "^V1: ")]
    [InlineData(nameof(StoreFault.ScanShowsNothing), "^V1: ")]
    public void A_seeded_fault_is_found(string fault, string rule)
    {
        StoreTotals totals =
            StoreTotals.Run(1, 300, Enum.Parse<StoreFault>(fault), endsAtFailure: true, hasEvents: true);

        (ulong seed, string sentence) = Assert.Single(totals.Failures);
        Assert.Matches(rule, sentence);
        Assert.Null(StoreWorld.Run(seed, hasEvents: true).Sentence);
    }

    private static void Hold(ulong first, ulong last)
    {
        StoreTotals totals = StoreTotals.Run(first, last, StoreFault.None, endsAtFailure: false, hasEvents: true);
        Assert.True(totals.Failures.Count == 0, string.Join('\n', totals.Failures));
        Assert.Empty(s_required.Except(totals.Counts.Keys));
    }
}
