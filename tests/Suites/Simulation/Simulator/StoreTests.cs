using Ccr.Simulation.Store;

namespace Ccr.Simulation.Tests;

/// <summary>Replicas and the fence of their log store (ADR 0021).</summary>
public sealed class StoreTests
{
    private static readonly string[] s_required =
    [
        "takeovers", "takeovers that lost a race", "pauses", "kills", "partitions", "replies to a log write lost",
        "told committed by a fenced owner", "told rolled back by a fenced owner", "committed by recovery",
        "rolled back by recovery", "refusals in the state StoreDown", "refusals in the state Fenced",
        "exits without a slot",
    ];

    [Fact]
    [Trait("Category", "Integration")]
    public void A_few_seeds_hold() => Hold(1, 10);

    [Fact]
    [Trait("Category", "Long")]
    public void A_hundred_seeds_hold_and_reach_every_kind_of_event() =>
        Assert.Empty(s_required.Except(Hold(11, 110).Counts.Keys));

    [Fact]
    public void A_seed_runs_the_same_way_each_time()
    {
        string transcript = StoreWorld.Run(7, isWritten: true).Transcript;

        Assert.Contains("told committed", transcript, StringComparison.Ordinal);
        Assert.Equal(transcript, StoreWorld.Run(7, isWritten: true).Transcript);
    }

    [Theory]
    [Trait("Category", "Long")]
    [InlineData(nameof(StoreFault.WriteIgnoresMark))]
    [InlineData(nameof(StoreFault.WriteIgnoresPosition))]
    [InlineData(nameof(StoreFault.TakeoverIgnoresWrites))]
    [InlineData(nameof(StoreFault.TakeoverIgnoresTakeovers))]
    [InlineData(nameof(StoreFault.TakeoverNotesEarlierPosition))]
    public void A_seeded_fault_is_found(string fault)
    {
        StoreTotals totals = StoreTotals.Run(1, 500, Enum.Parse<StoreFault>(fault), endsAtFailure: true);

        (ulong seed, string sentence) = Assert.Single(totals.Failures);
        Assert.Matches("^(I1|I9|V1|SEM6): ", sentence);
        Assert.Null(StoreWorld.Run(seed).Sentence);
    }

    private static StoreTotals Hold(ulong first, ulong last)
    {
        StoreTotals totals = StoreTotals.Run(first, last, StoreFault.None, endsAtFailure: false);
        Assert.True(totals.Failures.Count == 0, string.Join('\n', totals.Failures));
        Assert.True(totals.Counts["told committed"] > totals.Counts["seeds"] && totals.Counts["takeovers"] > 0);
        return totals;
    }
}
