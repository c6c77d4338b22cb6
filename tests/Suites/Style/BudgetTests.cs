using System.Text.RegularExpressions;

namespace Ccr.Style.Tests;

/// <summary>The pages that lead to production stay short, and need few terms.</summary>
public sealed partial class BudgetTests
{
    private static readonly string[] PathToProduction =
    [
        "README.md", "docs/choosing.md", "docs/dotnet/getting-started.md", "docs/concepts.md", "docs/guarantees.md",
        "docs/dotnet/transactions.md", "docs/dotnet/databases.md", "docs/operations/database-setup.md",
        "docs/operations/checklist.md",
    ];

    [Fact]
    public void The_path_to_production_has_at_most_8000_words() => AtMost(8_000, PathToProduction);

    [Fact]
    public void The_path_to_production_needs_at_most_ten_terms()
    {
        string terms = ManualPage.Read("docs/concepts.md").Split("\n## Ten terms")[1].Split("\n## ")[0];
        Assert.InRange(terms.Split('\n').Count(line => line.StartsWith("| ", StringComparison.Ordinal)) - 1, 1, 10);
        Finding.None(
            from page in PathToProduction
            from term in InternalTerm().Matches(Code().Replace(Text(page), ""))
            select $"{page}: '{term.Value}' is not among the terms of concepts.md");
    }

    private static void AtMost(int budget, IEnumerable<string> pages)
    {
        (string Page, int Words)[] counts = [.. pages.Select(page => (page, Word().Count(Text(page))))];
        int total = counts.Sum(count => count.Words);
        Assert.True(
            total > 0 && total <= budget, $"{total} words, for a budget of {budget}: {string.Join(", ", counts)}");
    }

    /// <summary>What a reader sees, including the code.</summary>
    private static string Text(string page) => Comment().Replace(LinkTarget().Replace(ManualPage.Read(page), "]"), "");

    [GeneratedRegex(@"\]\((?<to>[^)\s]+)\)")]
    private static partial Regex LinkTarget();

    [GeneratedRegex("<!--.*?-->")]
    private static partial Regex Comment();

    [GeneratedRegex("```.*?```|`[^`]*`", RegexOptions.Singleline)]
    private static partial Regex Code();

    [GeneratedRegex(@"\S*\w\S*")]
    private static partial Regex Word();

    [GeneratedRegex(
        @"\b(slot|fenc(e|ed|ing)|epoch|lane|incarnation|subordinate|superior|jacket)s?\b", RegexOptions.IgnoreCase)]
    private static partial Regex InternalTerm();
}
