using System.Reflection;

namespace Ccr.Scenarios;

/// <summary>
/// Each file of charts/ is a scenario: what it shows, what happens, and the sequence chart that `ccrctl trace` draws of
/// it. The script is played on real cores, and the chart must come out as it stands there.
/// </summary>
public sealed class ChartTests
{
    private static readonly string s_folder = typeof(ChartTests).Assembly
        .GetCustomAttributes<AssemblyMetadataAttribute>().Single(a => a.Key == "ChartsFolder").Value!;

    /// <summary>The names of all scenarios.</summary>
    public static TheoryData<string> Scenarios() =>
        [.. Directory.EnumerateFiles(s_folder, "*.txt").Select(f => Path.GetFileNameWithoutExtension(f)!).Order()];

    [Theory]
    [MemberData(nameof(Scenarios))]
    public void A_scenario_comes_out_as_its_chart_shows(string name)
    {
        string path = Path.Combine(s_folder, name + ".txt");
        string written = File.ReadAllText(path);
        string played = ScenarioFile.Parse(written).Play();
        if (Environment.GetEnvironmentVariable("CCR_WRITE_PAGE") == "charts")
        {
            File.WriteAllText(path, played);
            written = played;
        }

        Assert.True(written == played,
            $"charts/{name}.txt does not show what happens now:\n\n{played}\nIf that is right, write the charts again: "
            + "CCR_WRITE_PAGE=charts ./ccr test --group Scenarios");
    }
}
