using System.Globalization;
using Ccr.ApplicationSimulation;
using Ccr.ApplicationSimulation.World;

namespace Ccr.Simulation.Tests;

/// <summary>Runs seeds of the application simulator, and fails with the command that repeats a violation.</summary>
internal static class ApplicationSeeds
{
    public static async Task<SeedResult[]> HoldAsync(int first, int last, int jobs, bool hasServices = false)
    {
        SeedResult[] results = await Workers.RunAsync(first, last, jobs, hasServices: hasServices);
        string[] failures = [.. results.Where(one => one.Failure is not null)
            .Select(one => $"./ccr sim {one.Seed} --application{(hasServices ? " --services" : "")}: {one.Failure}")];
        Assert.True(failures is [], string.Join('\n', failures));
        Assert.Equal(last - first + 1, results.Length);
        return results;
    }

    /// <summary>Returns the kinds of events in these seeds. The soak also runs new seeds, which it draws.</summary>
    public static async Task<IEnumerable<string>> EventsAsync(int first, int last, bool hasServices)
    {
        SeedResult[] results = await HoldAsync(first, last, jobs: 2, hasServices);
        if (Environment.GetEnvironmentVariable("CCR_SIM_NEW_SEEDS") is { Length: > 0 } count)
        {
            int start = Random.Shared.Next(1_000_000, 1_000_000_000);
            await HoldAsync(start + 1, start + int.Parse(count, CultureInfo.InvariantCulture), jobs: 2, hasServices);
        }

        return results.SelectMany(one => one.Counts.Keys);
    }
}
