using System.CommandLine;
using Ccr.ApplicationSimulation;
using Ccr.ApplicationSimulation.World;

if (args is [Workers.Argument, .. string[] rest])
{
    Workers.RunRewritten(rest);
    return 0;
}

Argument<(int First, int Last)> seeds = new("SEED|FROM..TO")
{
    Description = "one seed with its transcript, or a range of seeds",
    CustomParser = result =>
    {
        string[] parts = result.Tokens[0].Value.Split("..");
        if (parts.Length <= 2 && int.TryParse(parts[0], out int first) && int.TryParse(parts[^1], out int last)
            && first >= 0 && first <= last)
        {
            return (first, last);
        }

        result.AddError($"'{result.Tokens[0].Value}' is neither a seed nor a range: write 17, or 1..1000.");
        return default;
    },
};
Option<int> jobs = new("--jobs")
{
    Description = "how many seeds to run side by side",
    DefaultValueFactory = _ => Math.Min(2, Environment.ProcessorCount),
};
Option<bool> untilFailure = new("--until-failure") { Description = "stop each job at its first seed that fails" };
Option<string> plan = new("--plan")
{
    Description = "run only the seeds whose first line has these texts, such as 'Failover, outbox'",
    DefaultValueFactory = _ => "",
};
Option<bool> services = new("--services") { Description = "run several applications that call each other" };
Option<bool> coverage = new("--coverage") { Description = "print how often each kind of event has occurred" };
Option<DirectoryInfo?> transcripts = new("--transcripts") { Description = "write those of failed seeds there" };
RootCommand root = new("Runs replicas of an AddCcr application under the faults that a seed draws.")
{
    seeds, jobs, untilFailure, plan, services, coverage, transcripts,
};
root.SetAction(async (parsed, cancel) =>
{
    (int first, int last) = parsed.GetValue(seeds);
    SeedResult[] results = await Workers.RunAsync(
        first, last, Math.Max(1, parsed.GetValue(jobs)), parsed.GetValue(untilFailure), parsed.GetValue(plan)!,
        parsed.GetValue(services));
    Console.Write(first == last ? results.FirstOrDefault()?.Transcript : "");
    foreach (IGrouping<string, long> count in (parsed.GetValue(coverage) ? results : []).SelectMany(one => one.Counts)
        .GroupBy(one => one.Key, one => one.Value).OrderBy(one => one.Key, StringComparer.Ordinal))
    {
        Console.WriteLine($"{count.Key,-56} {count.Sum(),12:N0}");
    }

    SeedResult[] failed = Array.FindAll(results, one => one.Failure is not null);
    foreach (SeedResult result in failed)
    {
        Console.WriteLine($"seed {result.Seed}: {result.Failure}");
        if (parsed.GetValue(transcripts) is { } folder)
        {
            folder.Create();
            string file = Path.Combine(folder.FullName, $"{result.Seed}.txt");
            await File.WriteAllTextAsync(file, result.Transcript, cancel);
        }
    }

    Console.WriteLine($"{results.Length - failed.Length} passed, {failed.Length} failed");
    return failed.Length == 0 ? 0 : 1;
});
return await root.Parse([.. args.Where(one => one != "--application")]).InvokeAsync();
