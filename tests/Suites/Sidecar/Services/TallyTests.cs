using Ccr.Demo.Languages;

namespace Ccr.Sidecar.Tests.Services;

/// <summary>The ledger's check finds each kind of failure.</summary>
public sealed class TallyTests
{
    [Theory]
    [InlineData("committed", 1, 1, true)]
    [InlineData("failed", 0, 0, true)]
    [InlineData("unknown", 1, 1, true)]
    [InlineData("begun", 0, 0, true)]
    [InlineData("committed", 0, 0, false)]
    [InlineData("committed", 1, 2, false)]
    [InlineData("committed", 2, 2, false)]
    [InlineData("failed", 1, 1, false)]
    [InlineData("unknown", 1, 0, false)]
    [InlineData("begun", 0, 1, false)]
    [InlineData(null, 1, 1, false)]
    public void A_report_is_compared_with_the_rows(string? state, int orders, int charges, bool holds) => Assert.Equal(
        holds,
        Tally.Of(
            state is null ? [] : new Dictionary<string, string> { ["7"] = state },
            [.. Enumerable.Repeat("7", orders)],
            [.. Enumerable.Repeat("7", charges)]).Holds);

    [Theory]
    [InlineData(1, true)]
    [InlineData(0, false)]
    [InlineData(2, false)]
    public void A_reported_ordinary_write_is_in_each_database_once(int rows, bool holds) => Assert.Equal(
        holds,
        Tally.Of(new Dictionary<string, string>(), [], [])
            .WithNotes(["7"], ["7"], [.. Enumerable.Repeat("7", rows)]).Holds);
}
