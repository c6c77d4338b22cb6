using System.Globalization;
using System.Xml.Linq;

namespace Ccr.TestRunner;

/// <summary>What a job's process has reported.</summary>
internal sealed class JobResult(Job job, TimeSpan elapsed)
{
    public Job Job => job;

    public TimeSpan Elapsed => elapsed;

    public int Passed { get; private set; }

    /// <summary>A few lines for each failure: the test, the start of its message, and the line that failed.</summary>
    public List<string> Failures { get; } = [];

    /// <summary>The reason for each skipped test.</summary>
    public List<string> Skips { get; } = [];

    /// <summary>The reason for each test that does not apply to the platform. That is no failure, even in CI.</summary>
    public List<string> Inapplicable { get; } = [];

    /// <summary>The classes whose tests have all passed, with their measured costs.</summary>
    public List<Cost> PassedClasses { get; } = [];

    /// <summary>The prerequisites that the tests have asked for.</summary>
    public string[] Needs { get; private init; } = [];

    public double CpuSeconds { get; private set; }

    /// <param name="job">The job.</param>
    /// <param name="files">The path of its files, without their endings.</param>
    /// <param name="exitCode">That of its process.</param>
    /// <param name="elapsed">Its duration.</param>
    public static JobResult Read(Job job, string files, int exitCode, TimeSpan elapsed)
    {
        JobResult result = new(job, elapsed) { Needs = LinesOf(files + ".needs") };
        ILookup<string, bool> outcomes = result.ReadOutcomes(files + ".xml");
        ILookup<string, double[]> costs = LinesOf(files + ".costs").Select(line => line.Split('\t')).ToLookup(
            line => $"{line[0]}.{line[1]}",
            line => Array.ConvertAll(line[2..], number => double.Parse(number, CultureInfo.InvariantCulture)));
        result.CpuSeconds = costs.SelectMany(test => test).Sum(cost => cost[1]);
        string[] missing = [.. job.Classes.SelectMany(TestsOf).Where(test => !outcomes.Contains(test))];
        bool isBroken = exitCode != 0 && result.Failures.Count == 0;
        if (isBroken || missing.Length > 0)
        {
            result.Failures.Add(
                $"{job.Name}: the process ended with code {exitCode}. {missing.Length} tests did not run"
                + (missing.Length > 0 ? $", among them {missing[0]}." : "."));
        }

        result.PassedClasses.AddRange(
            from row in job.Classes
            where !isBroken && TestsOf(row).All(test => outcomes.Contains(test) && outcomes[test].All(passed => passed))
            let measured = TestsOf(row).SelectMany(test => costs[test]).ToArray()
            select row.With(measured.Sum(cost => cost[0]), measured.Sum(cost => cost[1])));
        return result;
    }

    private static IEnumerable<string> TestsOf(Cost row) =>
        row.Class.Methods.Select(method => $"{row.Class.TypeName}.{method}");

    private static string[] LinesOf(string file) => File.Exists(file) ? File.ReadAllLines(file) : [];

    private static string TextOf(XElement test, string name) =>
        test.Descendants(name).FirstOrDefault()?.Value ?? "";

    private static string Describe(string name, XElement test)
    {
        IEnumerable<string> message = TextOf(test, "message").Split('\n').Take(4);
        IEnumerable<string> place = TextOf(test, "stack-trace").Split('\n')
            .Where(line => line.Contains("Tests.cs:line", StringComparison.Ordinal)).Take(1)
            .Select(line => line[(line.LastIndexOf("/tests/", StringComparison.Ordinal) + 1)..]);
        return string.Join(
            "\n   ",
            message.Concat(place).Prepend($"Failed {name}").Select(line => line[..Math.Min(line.Length, 300)]));
    }

    /// <summary>Counts the results. Returns for each method whether its cases have passed.</summary>
    private ILookup<string, bool> ReadOutcomes(string file)
    {
        List<(string Method, bool Passed)> outcomes = [];
        foreach (XElement test in File.Exists(file) ? XDocument.Load(file).Descendants("test") : [])
        {
            (string name, string outcome) = (test.Attribute("name")!.Value, test.Attribute("result")!.Value);
            bool isInapplicable = outcome == "Skip" && TextOf(test, "reason").StartsWith(
                "needs Linux", StringComparison.Ordinal)
                && (job.First.Platform is not null || !Platform.IsLinux);
            outcomes.Add((name.Split('(', '<')[0], outcome == "Pass" || isInapplicable));
            if (outcome == "Pass")
            {
                Passed++;
            }
            else if (isInapplicable)
            {
                Inapplicable.Add(TextOf(test, "reason"));
            }
            else if (outcome == "Skip")
            {
                Skips.Add(TextOf(test, "reason"));
            }
            else
            {
                Failures.Add(Describe(name + job.First.Suffix, test));
            }
        }

        return outcomes.ToLookup(one => one.Method, one => one.Passed);
    }
}
