using System.Diagnostics;
using Ccr.TestRunner;

namespace Ccr.Style.Tests;

/// <summary>What the test framework gives to every suite.</summary>
[Trait("Category", "Integration")]
public sealed class FrameworkTests
{
    /// <summary>Here the pool never grows by itself, so the sample fails if the runner holds all threads.</summary>
    [Fact]
    public async Task The_runner_leaves_the_thread_pool_to_the_tests() => Assert.Matches(
        "Total: 1, Errors: 0, Failed: 0, Skipped: 0,",
        await RunAsync(
            $"*.{nameof(Samples.Uses_the_pool)}", ("DOTNET_PROCESSOR_COUNT", "2"),
            ("DOTNET_ThreadPool_DisableStarvationDetection", "1"), ("DOTNET_HillClimbing_Disable", "1")));

    [Theory]
    [InlineData(new string[0], nameof(Samples.Uses_the_pool), nameof(Samples.Is_not_quick))]
    [InlineData(
        new[] { "--filter", "Category=Integration" }, nameof(Samples.Is_not_quick), nameof(Samples.Uses_the_pool))]
    public async Task Dotnet_test_takes_the_quick_tier_unless_the_user_has_a_filter(
        string[] options, string listed, string omitted)
    {
        (bool succeeded, string output) = await new Checkout(Repository.Root, ThisBuild.Artifacts).RunAsync(
        [
            "dotnet", "test", "tests/Suites/Style", "--no-build", "--list-tests",
            "-c", new DirectoryInfo(AppContext.BaseDirectory).Name, .. options,
        ]);

        Assert.True(succeeded, output);
        Assert.Contains($"Samples.{listed}", output, StringComparison.Ordinal);
        Assert.DoesNotContain($"Samples.{omitted}", output, StringComparison.Ordinal);
    }

    private static async Task<string> RunAsync(string method, params (string Name, string Value)[] variables)
    {
        ProcessStartInfo start = new(ThisBuild.Dotnet, [typeof(FrameworkTests).Assembly.Location, "-method", method])
        {
            RedirectStandardOutput = true,
        };
        Array.ForEach(variables, one => start.Environment[one.Name] = one.Value);
        using Process run = Process.Start(start)!;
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

        [Fact]
        [Trait("Category", "Integration")]
        public async Task Is_not_quick() => Assert.Contains(
            await ListedTest.ClassesAsync(new Checkout(Repository.Root, ThisBuild.Artifacts), "Style"),
            found => found is { Group: "Style/Runner", Tier: Tier.Integration, Methods: [nameof(Is_not_quick)] }
                && found.Name == typeof(Samples).FullName);
    }
}
