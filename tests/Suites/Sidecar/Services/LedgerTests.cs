using Ccr.Demo.Languages;

namespace Ccr.Sidecar.Tests.Services;

/// <summary>
/// A Node.js caller and a Python service, while programs, sidecars and database servers are killed. Both do ordinary
/// work on the pools that their transactions use.
/// </summary>
[Trait("Category", "Long")]
public sealed class LedgerTests(ITestOutputHelper output)
{
    /// <summary>The campaign fails unless new orders commit after each round, and no branch stays prepared.</summary>
    [Fact]
    public async Task No_order_is_split_or_doubled_and_each_reported_outcome_is_true()
    {
        Random random = TestSeed.Random(1);
        Victim[] all = Enum.GetValues<Victim>();
        Victim[][] rounds =
        [
            .. all.Concat(all).Select(victim => (Victim[])[victim]),
            .. all.Select(victim => random.GetItems(all, 2).Append(victim).Distinct().ToArray()),
            all,
        ];
        random.Shuffle(rounds);

        Tally tally = await new Campaign(output.WriteLine) { OrdersBetweenKills = () => random.Next(10, 60) }
            .RunAsync(rounds);

        output.WriteLine($"{tally}");
        Assert.True(tally is { Holds: true, Failed: > 0, Unknown: > 0, Notes: > 0 }, $"{tally}");
    }

    [Fact]
    public async Task The_demonstration_ends_with_its_checks_passed()
    {
        Prerequisites.Require(Campaign.Needs);
        ProcessResult demo = await new TestCommand(
            "dotnet", ThisBuild.OutputOf("Ccr.Demo.Languages", "ccr-demo-languages.dll")).RunAsync();

        output.WriteLine(demo.Output);
        Assert.Contains("Every order has its charge", demo.Output, StringComparison.Ordinal);
    }
}
