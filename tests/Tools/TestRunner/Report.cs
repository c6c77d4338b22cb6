using System.Diagnostics;

namespace Ccr.TestRunner;

/// <summary>Prints the results of a run. The last line is "N passed, N failed".</summary>
internal sealed class Report(string results)
{
    private readonly Stopwatch _watch = Stopwatch.StartNew();
    private readonly List<JobResult> _jobs = [];

    /// <summary>Faults in the tables. Each counts as a failure.</summary>
    public List<string> Problems { get; } = [];

    public static void Begin() => PrintRow("group", "passed", "failed", "skipped", "minutes", "CPU minutes");

    /// <summary>Prints its failures at once, because the run may be stopped before its summary.</summary>
    public void Add(JobResult job)
    {
        _jobs.Add(job);
        PrintRow(
            job.Job.Name, job.Passed, job.Failures.Count, job.Skips.Count + job.Inapplicable.Count,
            $"{job.Elapsed.TotalMinutes:0.0}", $"{job.CpuSeconds / 60:0.0}");
        job.Failures.ForEach(Console.WriteLine);
    }

    /// <summary>Returns the exit code.</summary>
    public int End()
    {
        foreach (JobResult job in _jobs.Where(job => job.Failures.Count > 0))
        {
            Console.WriteLine($"\n--- {job.Job.Name}");
            Console.WriteLine(File.ReadAllText(Path.Combine(results, $"{job.Job.Name}.log")));
        }

        string[] failures = [.. _jobs.SelectMany(job => job.Failures), .. Problems];
        string[] skips = [.. _jobs.SelectMany(job => job.Skips)];
        Console.Write(failures.Length == 0 ? "" : $"\nFailures:\n{string.Join('\n', failures)}\n");
        (int failed, int skipped) = (failures.Length, skips.Length);
        if (skipped > 0)
        {
            Console.WriteLine("\nSkipped tests, and the command that enables them:");
            Console.WriteLine(string.Join('\n', skips.CountBy(why => why).Select(one => $"{one.Value,7} {one.Key}")));
            if (Environment.GetEnvironmentVariable("CI") is not (null or "" or "false"))
            {
                Console.WriteLine("In CI a skipped test counts as failed.");
                (failed, skipped) = (failed + skipped, 0);
            }
        }

        foreach ((string reason, int count) in _jobs.SelectMany(job => job.Inapplicable).CountBy(reason => reason))
        {
            Console.WriteLine($"{count} skipped: {reason}");
        }

        string logs = results.Replace(Environment.CurrentDirectory + "/", "", StringComparison.Ordinal);
        string total = $"{_jobs.Sum(job => job.Passed)} passed, {failed} failed"
            + (skipped > 0 ? $", {skipped} skipped" : "");
        Console.WriteLine($"\nFinished in {_watch.Elapsed.TotalMinutes:0.0} minutes. The logs are in {logs}.\n{total}");
        File.WriteAllLines(Path.Combine(results, "total"), [total]);
        return failed == 0 ? 0 : 1;
    }

    private static void PrintRow(params object[] cells) =>
        Console.WriteLine("{0,-28} {1,8} {2,8} {3,8} {4,8} {5,12}", cells);
}
