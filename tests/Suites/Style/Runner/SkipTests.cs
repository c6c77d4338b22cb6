using System.Diagnostics;
using System.Xml.Linq;

namespace Ccr.Style.Tests;

/// <summary>A test that cannot run is reported as skipped, with the command that enables it.</summary>
[Trait("Category", "Integration")]
public sealed class SkipTests : IDisposable
{
    /// <summary>Makes the samples below meet a machine that lacks what they need.</summary>
    private const string Variable = "CCR_SAMPLES_LACK_TOOLS";

    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("ccr-skip-");

    public void Dispose() => _directory.Delete(recursive: true);

    [Fact]
    public async Task A_missing_program_skips_its_tests_and_hides_no_other_failure()
    {
        string results = Path.Combine(_directory.FullName, "results.xml");
        ProcessStartInfo start = new(
            ThisBuild.Dotnet,
            [typeof(SkipTests).Assembly.Location, "-noColor", "-class", "*.SkipTests+*", "-result-xml", results])
        {
            Environment = { ["PATH"] = _directory.FullName, [Variable] = "1" },
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        using Process run = Process.Start(start)!;
        string[] said = await Task.WhenAll(run.StandardOutput.ReadToEndAsync(), run.StandardError.ReadToEndAsync());
        await run.WaitForExitAsync();

        Assert.Contains("Total: 3, Errors: 0, Failed: 1, Skipped: 2,", said[0], StringComparison.Ordinal);
        Assert.Equal(
            [
                "Attribute: Skip Needs git: sudo apt-get install git",
                "Fails: Fail on purpose",
                "Fixture: Skip Needs git: sudo apt-get install git",
            ],
            from result in XDocument.Load(results).Descendants("test")
            let message = (result.Element("reason") ?? result.Element("failure")?.Element("message"))?.Value
            let line = $"{result.Attribute("name")!.Value.Split('.')[^1]}: {result.Attribute("result")!.Value}"
            orderby line
            select $"{line} {message}");
    }

    public sealed class Samples
    {
        [Fact]
        [Needs("git")]
        public void Attribute() => Assert.True(File.Exists(Prerequisites.Find("git")));

        [Fact]
        public void Fails() => Assert.True(Environment.GetEnvironmentVariable(Variable) is null, "on purpose");
    }

    public sealed class SampleWithFixture(Tool tool) : IClassFixture<Tool>
    {
        [Fact]
        public void Fixture() => Assert.True(File.Exists(tool.Program));
    }

    /// <summary>Like most fixtures, it cannot be cleaned up if it has not started.</summary>
    public sealed class Tool : IAsyncLifetime
    {
        public string? Program { get; private set; }

        public async ValueTask InitializeAsync() => await Task.FromResult(Program = Prerequisites.Find("git"));

        public async ValueTask DisposeAsync() => await Task.FromResult(Program!.Length);
    }
}
