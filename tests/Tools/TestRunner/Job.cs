namespace Ccr.TestRunner;

/// <summary>Classes of one suite that one test process runs, one after the other.</summary>
internal sealed record Job(string Name, IReadOnlyList<Cost> Classes)
{
    /// <summary>Starting a process and its servers takes seconds, so a job should not be shorter than this.</summary>
    private const double ShortestSeconds = 20;

    private const double LongestSeconds = 240;

    /// <summary>Their classes share a build directory or fixed ports, so each has only one process.</summary>
    private static readonly string[] UnsplitGroups =
        ["Packaging/Packages", "Packaging/Windows", "Compatibility/Released"];

    /// <summary>They measure the defaults of .NET, so they share no process with other tests.</summary>
    private static readonly string[] UntunedGroups = ["Runtime/Load", "Packaging/Packages"];

    public TestClass First => Classes[0].Class;

    public bool KeepsRuntimeDefaults => UntunedGroups.Any(First.IsIn);

    public double Seconds => Classes.Sum(row => row.Seconds);

    /// <summary>The average over its duration.</summary>
    public double Cores => Classes[0].Cores is Cost.AllCores ? Cost.AllCores
        : Seconds == 0 ? 1
        : Classes.Sum(row => row.Cores * row.Seconds) / Seconds;

    /// <summary>Divides classes into jobs that are short enough to keep all cores busy until the end.</summary>
    public static List<Job> Of(IReadOnlyCollection<Cost> classes, int cores)
    {
        double runSeconds = classes.Sum(row => row.Minutes) * 60 * Cost.BudgetCores / cores;
        double limit = Math.Clamp(runSeconds * 2 / 3, ShortestSeconds, LongestSeconds);
        List<Job> jobs = [];
        foreach (IGrouping<string, Cost> kind in classes
            .OrderBy(row => $"{row.Class.Group}\t{row.Class.Key}", StringComparer.Ordinal).GroupBy(KindOf))
        {
            double seconds = kind.Sum(row => row.Seconds), before = 0;
            int parts = UnsplitGroups.Any(kind.First().Class.IsIn) ? 1 : 1 + (int)(seconds / limit);
            List<Cost>[] cut = [.. Enumerable.Range(0, parts).Select(_ => new List<Cost>())];
            foreach (Cost row in kind)
            {
                cut[Math.Min(parts - 1, (int)((before + (row.Seconds / 2)) / Math.Max(seconds, 1) * parts))].Add(row);
                before += row.Seconds;
            }

            jobs.AddRange(cut.Where(part => part.Count > 0)
                .Select((part, index) => new Job(parts == 1 ? kind.Key : $"{kind.Key}.{index + 1}", part)));
        }

        return jobs;
    }

    /// <summary>Only classes of the same kind can share a process.</summary>
    private static string KindOf(Cost row) =>
        (UnsplitGroups.Concat(UntunedGroups).FirstOrDefault(row.Class.IsIn) ?? row.Class.Suite).Replace('/', '.')
        + row.Class.Suffix + (row.Cores is Cost.AllCores ? ".alone" : "");
}
