using System.Globalization;

namespace Ccr.Simulation.Tests;

/// <summary>Seeds, each a small world under faults of its own.</summary>
[Trait("Category", "Integration")]
public sealed class SeedTests
{
    private const ulong QuickSeeds = 100;
    private const ulong Seeds = 2_000;
    private const int Jobs = 2;

    [Fact]
    public void A_few_seeds_hold() => Hold(1, QuickSeeds, "quick");

    [Fact]
    [Trait("Category", "Long")]
    public void Thousands_of_seeds_hold()
    {
        string? wanted = Environment.GetEnvironmentVariable("CCR_SIM_SEEDS");
        ulong count = wanted is null ? Seeds : ulong.Parse(wanted, CultureInfo.InvariantCulture);
        Hold(QuickSeeds + 1, QuickSeeds + count, "seeds");
    }

    [Fact]
    [Trait("Category", "Long")]
    public void Every_seed_that_ever_failed_holds()
    {
        string[] lines = File.ReadAllLines(Path.Combine(AppContext.BaseDirectory, "seeds.txt"));
        ulong[] seeds = [.. lines.Where(line => line.Length > 0 && line[0] != '#')
            .Select(line => ulong.Parse(line.Split(' ')[0], CultureInfo.InvariantCulture))];
        Assert.NotEmpty(seeds);
        Assert.All(seeds, seed => Assert.Null(SimulationRun.Run(seed).Sentence));
    }

    private static void Hold(ulong first, ulong last, string part) =>
        Evidence.Evidence.Of("simulator", part, evidence => Run(first, last, evidence));

    private static void Run(ulong first, ulong last, Evidence.Evidence evidence)
    {
        ulong offset = (ulong)TestSeed.Of(0);
        SimulationTotals totals = SimulationRange.Run(first + offset, last + offset, Jobs, new SimulationOptions());
        foreach ((string name, long value) in totals.Counters.Values())
        {
            evidence.Count(name, value);
        }

        evidence.Count("kinds of messages, records and inputs that occurred", totals.Coverage.Items().Count());
        foreach ((ulong seed, string sentence) in totals.Failures)
        {
            evidence.Found($"./ccr sim {seed}: {sentence}");
        }

        Assert.True(totals.Failures.Count == 0, string.Join('\n', totals.Failures.Select(f => $"{f.Key}: {f.Value}")));
        Assert.True(totals.Counters.Committed > (long)(last - first), "hardly anything was committed");
        Assert.True(totals.Counters.MachineCrashes > 0 && totals.Counters.Partitions > 0, "no faults were put in");
        Assert.True(totals.Counters.OnePhaseDamages > 0, "no one-phase commit was damaged");
    }
}
