using System.Diagnostics;

namespace Ccr.TestRunner;

/// <summary>Installs and builds what a run needs.</summary>
internal sealed class Preparation(Checkout checkout)
{
    private const string PackageTable = "eng/test-packages.txt";

    /// <summary>Precompiling takes a minute in a new clone. A shorter run would not gain that back.</summary>
    private const double PrecompilingPaysFromMinutes = 3;

    private static readonly string[] Levels = ["", ":integration", ":ci", ":long"];

    /// <summary>Builds suites. Prints the compiler's messages, and returns false, if that fails.</summary>
    public async Task<bool> BuildAsync(IEnumerable<string> suites)
    {
        await checkout.RunAsync("eng/packages.sh", "build");
        Stopwatch watch = Stopwatch.StartNew();
        (bool succeeded, string output) =
            await checkout.RunAsync(["eng/build-suites.sh", .. suites.Select(Checkout.ProjectOf)]);
        Console.Write(succeeded && output.Length > 0 ? $"built in {watch.Elapsed.TotalMinutes:0.0} minutes\n" : output);
        return succeeded;
    }

    /// <summary>The tests report what is still missing afterwards.</summary>
    public Task InstallAsync(IEnumerable<Cost> classes, Parts parts) =>
        checkout.RunAsync(["eng/packages.sh", .. classes.SelectMany(row => UsersOf(row.Class, parts)).Distinct()]);

    /// <summary>Sets up the platforms of these classes. Returns those for which that has failed.</summary>
    public async Task<List<Platform>> SetUpPlatformsAsync(IEnumerable<Cost> classes)
    {
        List<Platform> failed = [];
        foreach (Platform platform in classes.Select(row => row.Class.Platform).OfType<Platform>().Distinct())
        {
            (bool succeeded, string output) = await checkout.RunAsync(platform.Script);
            if (!succeeded)
            {
                Console.Write(output);
                failed.Add(platform);
            }
        }

        return failed;
    }

    /// <summary>Returns true if there is an up-to-date precompiled copy of the build.</summary>
    public async Task<bool> PrecompileAsync(IEnumerable<Cost> classes)
    {
        if (!Platform.IsLinux
            || classes.Where(row => JobProcess.GainsFromPrecompiling(row.Class)).Sum(row => row.Minutes)
            < PrecompilingPaysFromMinutes)
        {
            return false;
        }

        Stopwatch watch = Stopwatch.StartNew();
        (bool succeeded, string output) = await checkout.RunAsync(
            "eng/precompile.sh", Path.Combine(checkout.Artifacts, "bin"),
            Path.Combine(checkout.Artifacts, "precompiled"));
        Console.WriteLine(succeeded
            ? $"precompiled in {watch.Elapsed.TotalMinutes:0.0} minutes"
            : $"{output}Precompiling has failed. The programs run as they were built, which is slower.");
        return succeeded;
    }

    /// <summary>Programs that a job has used, but that a new machine would not have got for it.</summary>
    public IEnumerable<string> Unlisted(JobResult result, Parts parts)
    {
        string[][] each = [.. result.Job.Classes.Select(row => UsersOf(row.Class, parts).ToArray())];
        string[] users = [.. each.SelectMany(one => one).Distinct().Append("build")];
        return from row in File.ReadLines(checkout.PathOf(PackageTable)).Select(line => line.Split(' '))
               where result.Needs.Contains(row[0]) && !row[2..].Intersect(users).Any()
               select $"{PackageTable}: {result.Job.Name} needs {row[0]}. "
                   + $"Add {each.MaxBy(one => one.Length)![^1]} to its users.";
    }

    /// <summary>Its users in the package table. A tier also gets the packages of the tiers below it.</summary>
    private static IEnumerable<string> UsersOf(TestClass tests, Parts parts) =>
    [
        .. tests.UsesConda ? ["conda-servers"] : Array.Empty<string>(),
        .. Levels.Select(level => tests.Suite + level).Take(tests.RepeatedTiers.DefaultIfEmpty(tests.Tier).Max() switch
        {
            Tier.Quick => 1,
            Tier.Integration => 2,
            _ => parts.Of(tests) == Parts.Ci ? 3 : 4,
        }),
    ];
}
