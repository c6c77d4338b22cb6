using System.Diagnostics;
using System.Reflection;
using System.Text.Json;
using Ccr.ApplicationSimulation.Scheduling;
using Ccr.ApplicationSimulation.World;

namespace Ccr.ApplicationSimulation;

/// <summary>Runs seeds in child processes, because a simulation takes over its process's thread pool.</summary>
internal static class Workers
{
    public const string Argument = "--worker";

    /// <summary>A child is replaced after so many seeds, because its memory grows with each one.</summary>
    private const int SeedsPerChild = 300;

    /// <summary>Returns the results in the order of their seeds. A single or failed seed has a transcript.</summary>
    /// <exception cref="InvalidOperationException">A child has ended abnormally.</exception>
    public static async Task<SeedResult[]> RunAsync(
        int first, int last, int jobs, bool endsAtFailure = false, string plan = "", bool hasServices = false)
    {
        List<SeedResult>[] all = await Task.WhenAll(Enumerable.Range(first, Math.Min(jobs, last - first + 1))
            .Select(RunJobAsync));
        return [.. all.SelectMany(one => one).OrderBy(one => one.Seed)];

        async Task<List<SeedResult>> RunJobAsync(int start)
        {
            List<SeedResult> done =
                await RunChildAsync(start, last, jobs, endsAtFailure, isWritten: first == last, plan, hasServices);
            return done.Count < SeedsPerChild || done[^1].Seed > last - jobs
                || (endsAtFailure && done[^1].Failure is not null)
                ? done
                : [.. done, .. await RunJobAsync(done[^1].Seed + jobs)];
        }
    }

    /// <summary>The child's main program. It continues in the rewritten copy of this assembly.</summary>
    public static void RunRewritten(string[] arguments) => new RewritingContext()
        .LoadFromAssemblyName(typeof(Workers).Assembly.GetName()).GetType(typeof(Workers).FullName!)!
        .GetMethod(nameof(RunSeeds))!.Invoke(null, BindingFlags.DoNotWrapExceptions, null, [arguments], null);

    public static void RunSeeds(string[] arguments)
    {
        (int first, int last, int step) = (int.Parse(arguments[0]), int.Parse(arguments[1]), int.Parse(arguments[2]));
        bool hasServices = bool.Parse(arguments[6]);

        // Each container would compile its factories, and a seed has many short-lived containers.
        AppContext.SetSwitch("Microsoft.Extensions.DependencyInjection.DisableDynamicEngine", true);
        CapturedPool.Capture();
        for (long seed = first, left = SeedsPerChild; seed <= last && left > 0; seed += step)
        {
            if (!Plan.Draw((int)seed, new Random((int)seed), hasServices).Matches(arguments[5]))
            {
                continue;
            }

            SeedResult result = Script.Run((int)seed, hasServices, isWritten: bool.Parse(arguments[4]));
            result = result.Failure is null ? result
                : result with { Transcript = Script.Run((int)seed, hasServices, isWritten: true).Transcript };
            Console.WriteLine(JsonSerializer.Serialize(result));
            left = result.Failure is not null && bool.Parse(arguments[3]) ? 0 : left - 1;
        }
    }

    private static async Task<List<SeedResult>> RunChildAsync(
        int first, int last, int step, bool endsAtFailure, bool isWritten, string plan, bool hasServices)
    {
        ProcessStartInfo start = new(
            "dotnet",
            [
                typeof(Workers).Assembly.Location, Argument, $"{first}", $"{last}", $"{step}", $"{endsAtFailure}",
                $"{isWritten}", plan, $"{hasServices}",
            ])
        {
            RedirectStandardOutput = true,
        };

        // The number of processors changes the order of parallel work, so a seed would depend on the machine.
        start.Environment["DOTNET_PROCESSOR_COUNT"] = "1";
        start.Environment["DOTNET_TC_DelaySingleProcMultiplier"] = "1";
        start.Environment["DOTNET_GCgen0size"] = "4000000"; // hexadecimal
        using Process child = Process.Start(start)!;
        List<SeedResult> results = [];
        while (await child.StandardOutput.ReadLineAsync() is { } line)
        {
            results.Add(JsonSerializer.Deserialize<SeedResult>(line)!);
        }

        await child.WaitForExitAsync();
        return child.ExitCode == 0 ? results : throw new InvalidOperationException(
            $"The simulation has ended with the code {child.ExitCode}, after {results.Count} seeds from {first} on.");
    }
}
