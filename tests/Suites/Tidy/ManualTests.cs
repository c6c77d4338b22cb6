namespace Ccr.Tidy;

/// <summary>docs/ stays a manual, and does not become a diary again.</summary>
public sealed class ManualTests
{
    [Fact]
    public void The_manual_is_short_and_has_no_records_of_runs() =>
        Finding.None(ManualRules.Check([.. Repository.Files.Where(f => f.IsIn("docs"))]));

    [Fact]
    public void The_map_in_ARCHITECTURE_has_every_folder_of_src()
    {
        string map = Repository.Files.Single(f => f.Path == "docs/ARCHITECTURE.md").Text;
        Finding.None(Repository.Files.Where(f => f.IsIn("src")).Select(FolderOfSrc).Distinct()
            .Where(folder => folder is not null && !map.Contains($"`{folder}`", StringComparison.Ordinal))
            .Select(folder => $"docs/ARCHITECTURE.md: say what {folder} holds, and what it may use"));
    }

    [Theory]
    [InlineData("docs/evidence.json", "{}")]
    [InlineData("docs/runs.md", "| explorer | 985 states | 2026-12-21 |")]
    [InlineData("docs/cures.md", "| a fault | `0123abc` | shown |")]
    public void What_a_tool_has_left_is_found(string path, string text) =>
        Assert.Single(ManualRules.Check([new SourceFile(path, text)]));

    [Fact]
    public void A_long_page_is_found() =>
        Assert.Single(ManualRules.Check([Page("docs/long.md", ManualRules.PageKilobytesMax + 1)]));

    [Fact]
    public void Many_pages_are_found_but_decisions_may_grow()
    {
        Assert.Single(ManualRules.Check(Pages("docs")));
        Assert.Empty(ManualRules.Check(Pages("docs/adr")));
    }

    [Fact]
    public void Every_byte_counts()
    {
        SourceFile[] halves = [.. Enumerable.Range(0, 2 * ManualRules.AllKilobytesMax)
            .Select(i => new SourceFile($"docs/{i}.md", new string('a', 500)))];
        Assert.Empty(ManualRules.Check(halves));
        Assert.Single(ManualRules.Check([.. halves, new SourceFile("docs/more.md", "a")]));
    }

    /// <summary>src/Client, src/Resources/Xa; null for a file in src itself.</summary>
    private static string? FolderOfSrc(SourceFile file) => file.Path.Split('/') switch
    {
        ["src", "Resources", string resource, _, ..] => $"src/Resources/{resource}",
        ["src", string folder, _, ..] => $"src/{folder}",
        _ => null,
    };

    private static SourceFile[] Pages(string folder) =>
        [.. Enumerable.Range(0, (ManualRules.AllKilobytesMax / 10) + 1).Select(i => Page($"{folder}/{i}.md", 10))];

    private static SourceFile Page(string path, int kilobytes) => new(path, new string('a', kilobytes * 1_000));
}
