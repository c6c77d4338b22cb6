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

    /// <summary>Each directory has an index, and may have a page to get started.</summary>
    [Fact]
    public void Each_page_for_users_has_a_name_of_its_own_in_lower_case() => Finding.None(
        from page in Repository.Files
        where page.IsIn("docs") && !page.IsIn("docs/internals")
        group page.Path by Path.GetFileName(page.Path) into same
        where same.Key is not ("README.md" or "getting-started.md") && (same.Count() > 1 || same.Key.Any(char.IsUpper))
        select $"{string.Join(", ", same)}: give each subject one page, with a name in lower case");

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
