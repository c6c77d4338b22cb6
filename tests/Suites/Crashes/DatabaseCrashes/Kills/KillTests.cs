using System.Diagnostics;
using System.Globalization;

namespace Ccr.DatabaseCrashes;

/// <summary>Kill -9 of application, manager and database server at every step: no mixed outcome, no orphan.</summary>
[Trait("Category", "Long")]
public sealed class KillTests(ITestOutputHelper output)
{
    private const int KillsDefault = 40;
    private static readonly string[] Lanes =
    [
        "postgresql+postgresql", "postgresql+mariadb", "postgresql+mariadb+file",
        "postgresql+mariadb+postgresql, the last decides", "postgresql+postgresql, in scopes, the last decides",
    ];

    /// <summary>
    /// CCR_DB_KILLS sets another number, CCR_DB_SEED another order; CCR_DB_PARTIES runs the lanes alone whose names
    /// have these words; CCR_DB_PORTION keeps the evidence of one portion of a long run apart from the others';
    /// CCR_LOCKS_HELD names a file for the table of how long locks stayed held.
    /// </summary>
    [Fact]
    public Task Whoever_is_killed_at_whatever_step_the_outcome_is_one_and_nothing_is_left()
    {
        int portion = Setting("CCR_DB_PORTION", 0);
        return Evidence.Evidence.OfAsync("databases", portion == 0 ? "kills" : $"kills {portion}", KillAsync);
    }

    private async Task KillAsync(Evidence.Evidence evidence)
    {
        int kills = Setting("CCR_DB_KILLS", KillsDefault), seed = TestSeed.Of(Setting("CCR_DB_SEED", 4));
        LockTimes times = new();
        string only = Environment.GetEnvironmentVariable("CCR_DB_PARTIES") ?? "";
        string[] chosen = [.. Lanes.Where(parties => parties.Contains(only, StringComparison.Ordinal))];
        int each = (kills + chosen.Length - 1) / chosen.Length;
        Stopwatch watch = Stopwatch.StartNew();
        KillLane[] lanes = [.. chosen.Select(parties => new KillLane(parties, times))];
        try
        {
            await Task.WhenAll(lanes.Select((lane, at) => Task.Run(async () =>
            {
                Random random = new(seed + at);
                Kill[] plan = [.. Kill.Plan(each, random, lane.Decides, lane.IsInScopes)];
                await lane.StartAsync(plan.Length);
                await lane.RunAsync(plan, random);
            })));
        }
        finally
        {
            foreach (KillLane lane in lanes)
            {
                output.WriteLine(lane.ToString());
                foreach ((string what, int count) in lane.Counts)
                {
                    evidence.Count($"{lane.Parties}: {what}", count);
                }

                await lane.DisposeAsync();
            }

            LocksHeld.Report(times, output.WriteLine, evidence);
        }

        output.WriteLine($"{times.Samples.Count} kills, 0 mixed outcomes, 0 orphans, {watch.Elapsed}");
        if (Environment.GetEnvironmentVariable("CCR_LOCKS_HELD") is { Length: > 0 } file)
        {
            await File.WriteAllTextAsync(file, LocksHeld.Page(times, seed));
        }

        Assert.Equal(each * chosen.Length, times.Samples.Count);
    }

    internal static int Setting(string name, int otherwise) =>
        int.TryParse(Environment.GetEnvironmentVariable(name), CultureInfo.InvariantCulture, out int set)
            ? set
            : otherwise;
}
