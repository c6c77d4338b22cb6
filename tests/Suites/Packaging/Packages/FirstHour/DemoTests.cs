using System.Text.RegularExpressions;

namespace Ccr.Packages.FirstHour;

/// <summary>The README's first command, and the command that builds the manual's site.</summary>
[Trait("Category", "Long")]
public sealed class DemoTests
{
    [Fact]
    public async Task The_demo_runs_the_program_of_the_README_and_prints_what_it_shows()
    {
        Assert.Equal(Manual.ReadmeProgram, ManualPage.Read("samples/Sales/Program.cs").TrimEnd());

        string printed = await Checkout.Shell.RunAsync(
            $"{Newcomer.InContainer} dotnet '{ThisBuild.OutputOf("Ccr.Demo.Databases", "ccr-demo-databases.dll")}'");

        static string WithoutCounts(string text) => Regex.Replace(text, @"\d+ sales", "sales");
        Assert.All(
            Manual.Fences(Manual.Readme, "text")[0].Split('\n'),
            line => Assert.Contains(WithoutCounts(line), WithoutCounts(printed), StringComparison.Ordinal));
    }

    [Fact]
    public async Task The_search_of_the_site_has_the_manual_and_only_the_visible_types()
    {
        await Checkout.Shell.RunAsync("./ccr docs");

        string index = await File.ReadAllTextAsync(Path.Combine(Checkout.Artifacts, "docs/site/index.json"));
        Assert.Contains("docs/concepts.html", index, StringComparison.Ordinal);
        Assert.Contains("api/Ccr.CcrBuilder.html", index, StringComparison.Ordinal);
        Assert.DoesNotContain("BerReader.html", index, StringComparison.Ordinal);
    }
}
