using Ccr.TestRunner;

namespace Ccr.Style.Tests;

/// <summary>How classes become processes, when those start, and what their results mean.</summary>
public sealed class SchedulingTests
{
    [Fact]
    public void Jobs_reserve_no_more_cores_than_the_machine_has()
    {
        Scheduler scheduler = new([JobOf(1), JobOf(0.5), JobOf(0.75), JobOf(0.5)], cores: 2, most: 9);

        Job[] started = TakeAll(scheduler, idleCores: 2);
        Assert.Equal([1, 0.5, 0.5], started.Select(job => job.Cores));

        scheduler.Finish(started[1]);
        Assert.Empty(TakeAll(scheduler, idleCores: 2));
        scheduler.Finish(started[2]);
        Assert.Single(TakeAll(scheduler, idleCores: 2));
    }

    [Theory]
    [InlineData(0, 9, 2)]
    [InlineData(1, 9, 4)]
    [InlineData(1, 1, 1)]
    public void A_busy_machine_gets_one_job_for_each_core(double idleCores, int most, int started) => Assert.Equal(
        started, TakeAll(new([JobOf(0.25), JobOf(0.25), JobOf(0.25), JobOf(0.25)], cores: 2, most), idleCores).Length);

    [Fact]
    public void A_job_that_needs_all_cores_runs_alone()
    {
        Scheduler scheduler = new([JobOf(Cost.AllCores), JobOf(0.25)], cores: 8, most: 9);

        scheduler.Finish(Assert.Single(TakeAll(scheduler, idleCores: 8)));
        scheduler.Finish(Assert.Single(TakeAll(scheduler, idleCores: 8)));

        Assert.True(scheduler.IsDone);
    }

    [Fact]
    public void Each_class_of_the_table_is_in_exactly_one_job()
    {
        Cost[] all = [.. CostTable.Parse(File.ReadLines(Path.Combine(Repository.Root, CostTable.File))).Rows];

        List<Job> jobs = Job.Of(all, cores: 2);

        Assert.Equal(all.Select(KeyOf).Order(), jobs.SelectMany(job => job.Classes).Select(KeyOf).Order());
        Assert.Distinct(jobs.Select(job => job.Name));
        Assert.All(jobs, job => Assert.Single(job.Classes.DistinctBy(row => (row.Class.Suite, row.Class.UsesConda))));

        static string KeyOf(Cost row) => row.Class.Key;
    }

    [Theory]
    [InlineData("Pass", "Pass", 0, 0)]
    [InlineData("Pass", "Fail", 1, 1)]
    [InlineData("Pass", "Skip", 0, 0)]
    [InlineData("Pass", null, 0, 1)] // the filter has missed it
    [InlineData("Pass", "Pass", 1, 1)] // the process has crashed afterwards
    public void A_class_has_passed_only_if_all_its_tests_have(string first, string? second, int exitCode, int failures)
    {
        DirectoryInfo results = Directory.CreateTempSubdirectory("ccr-results-");
        string files = Path.Combine(results.FullName, "job");
        File.WriteAllText(files + ".xml", $"""
            <assemblies>
              <test name="A.One(x: 1)" result="{first}" />
              {(second is null ? "" : $"<test name='A.Two' result='{second}' />")}
            </assemblies>
            """);

        JobResult result = JobResult.Read(JobOf(1), files, exitCode, TimeSpan.Zero);

        results.Delete(recursive: true);
        Assert.Equal(failures, result.Failures.Count);
        Assert.Equal(second == "Pass" && exitCode == 0, result.PassedClasses.Count == 1);
    }

    private static Job JobOf(double cores) => new(
        "job", [new Cost(new TestClass("Core", "A", Tier.Quick) { Methods = ["One", "Two"] }, cores, 1)]);

    private static Job[] TakeAll(Scheduler scheduler, double idleCores) =>
        [.. Enumerable.Range(0, 9).Select(_ => scheduler.Take(idleCores)).OfType<Job>()];
}
