namespace Ccr.NodeCrashes;

/// <summary>A quick look that this group's tools work: services that die with the one who started them.</summary>
[Trait("Category", "Long")]
public sealed class DemoTests
{
    private const int Services = 6;
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(30);

    [Fact]
    public async Task No_service_is_left_behind_when_the_demo_is_killed()
    {
        string program = ThisBuild.OutputOf("Ccr.Demo", "ccr-demo.dll");
        using TestProcess demo = new TestCommand("dotnet", program, "--json").Start();
        string folder = "ccr-demo-" + demo.Id;
        int services = 0;
        try
        {
            await Until.TrueAsync(
                () => Task.FromResult((services = CountOf(folder)) == Services),
                () => $"six services run: there are {services}", Limit);
        }
        finally
        {
            demo.Kill();
        }

        await Until.TrueAsync(
            () => Task.FromResult((services = CountOf(folder)) == 0),
            () => $"no service of the killed demo is left: there are {services}", Limit);
        foreach (string parent in new[] { ThisBuild.Artifacts, "/var/tmp", Path.GetTempPath() })
        {
            string left = Path.Combine(parent, folder);
            if (Directory.Exists(left))
            {
                Directory.Delete(left, recursive: true);
            }
        }
    }

    /// <summary>Processes with these words in their command line.</summary>
    private static int CountOf(string words) => Directory.GetDirectories("/proc").Count(process =>
    {
        try
        {
            return File.ReadAllText(Path.Combine(process, "cmdline")).Contains(words, StringComparison.Ordinal);
        }
        catch (Exception gone) when (gone is IOException or UnauthorizedAccessException)
        {
            return false;
        }
    });
}
