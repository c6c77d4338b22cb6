using System.Diagnostics;

namespace Ccr.Style.Tests;

/// <summary>What the test framework gives to every group.</summary>
public sealed class RunnerTests
{
    /// <summary>Here the pool never grows by itself, so the sample fails if the runner holds all threads.</summary>
    [Fact]
    public async Task The_runner_leaves_the_thread_pool_to_the_tests() => Assert.Matches(
        "Failed: +0, Passed: +1,",
        await RunAsync(
            $"FullyQualifiedName~{nameof(Samples.Uses_the_pool)}", ("DOTNET_PROCESSOR_COUNT", "2"),
            ("DOTNET_ThreadPool_DisableStarvationDetection", "1"), ("DOTNET_HillClimbing_Disable", "1")));

    private static async Task<string> RunAsync(string filter, params (string Name, string Value)[] variables)
    {
        using Process run = Process.Start(new ProcessStartInfo(
            Environment.ProcessPath!,
            [
                "vstest", typeof(RunnerTests).Assembly.Location, $"--TestCaseFilter:{filter}",
                .. variables.Where(one => one.Value != "").Select(one => $"-e:{one.Name}={one.Value}"),
            ])
        { RedirectStandardOutput = true, Environment = { ["DOTNET_CLI_UI_LANGUAGE"] = "en" } })!;
        try
        {
            return await run.StandardOutput.ReadToEndAsync().WaitAsync(TimeSpan.FromMinutes(2));
        }
        finally
        {
            run.Kill(entireProcessTree: true);
        }
    }

    public sealed class Samples
    {
        [Fact]
        public void Uses_the_pool()
        {
            ManualResetEventSlim ran = new();
            ThreadPool.QueueUserWorkItem(_ => ran.Set());
            Assert.True(ran.Wait(Wait.Limit));
        }
    }
}
