using System.Text.RegularExpressions;

namespace Ccr.Style.Tests;

/// <summary>docs/ stays a manual, and does not become a diary again.</summary>
public sealed class ManualTests
{
    [Fact]
    public void The_manual_has_no_records_of_runs() =>
        Finding.None(ManualRules.Check([.. Repository.Files.Where(f => f.IsIn("docs"))]));

    [Fact]
    public void The_map_in_ARCHITECTURE_has_every_folder_of_src()
    {
        string map = Repository.Files.Single(f => f.Path == "docs/internals/ARCHITECTURE.md").Text;
        Finding.None(Repository.Files.Where(f => f.IsIn("src")).Select(FolderOfSrc).Distinct()
            .Where(folder => folder is not null && !map.Contains($"`{folder}`", StringComparison.Ordinal))
            .Select(folder => $"docs/internals/ARCHITECTURE.md: say what {folder} holds, and what it may use"));
    }

    [Theory]
    [InlineData("docs/reference", "^(docs/(\\w+/)?(?!README)[A-Z-]+|deploy/.*README)\\.md$")]
    [InlineData("docs/internals/adr", "^docs/internals/adr/README\\.md$")]
    public void Each_page_has_a_link_from_its_guide_or_index(string directory, string guides)
    {
        SourceFile[] linking = [.. Repository.Files.Where(f => Regex.IsMatch(f.Path, guides))];
        Finding.None(
            from page in Repository.Files.Where(f => f.IsIn(directory)).Except(linking)
            where page.Path != $"{directory}/README.md"
            where !linking.Any(guide => guide.Text.Contains(
                $"]({Path.GetRelativePath(Path.GetDirectoryName(guide.Path)!, page.Path)}", StringComparison.Ordinal))
            select $"{page.Path}: no guide links to it");
    }

    [Theory]
    [InlineData("docs/evidence.json", "{}")]
    [InlineData("docs/runs.md", "| explorer | 985 states | 2026-12-21 |")]
    [InlineData("docs/cures.md", "| a fault | `0123abc` | shown |")]
    public void What_a_tool_has_left_is_found(string path, string text) =>
        Assert.Single(ManualRules.Check([new SourceFile(path, text)]));

    /// <summary>Such as src/Client; null for a file in src itself.</summary>
    private static string? FolderOfSrc(SourceFile file) => file.Path.Split('/') switch
    {
        ["src", string folder, _, ..] => $"src/{folder}",
        _ => null,
    };
}
