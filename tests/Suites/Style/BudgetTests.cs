using System.Text.RegularExpressions;

namespace Ccr.Style.Tests;

/// <summary>The manual stays short. Details belong in the notes beside the code, or in a test.</summary>
public sealed partial class BudgetTests
{
    private static readonly string[] PathToProduction =
    [
        "README.md", "docs/CHOOSING.md", "docs/GETTING-STARTED.md", "docs/CONCEPTS.md", "docs/GUARANTEES.md",
        "docs/TRANSACTIONS.md", "docs/DATABASES.md", "docs/DBA.md", "docs/PRODUCTION.md",
    ];

    private static string[] Reference =>
        [.. Section("Reference"), .. Repository.Files.Where(f => f.IsIn("docs/analyzers")).Select(f => f.Path)];

    [Fact]
    public void The_guides_have_at_most_30000_words() => AtMost(
        30_000,
        Repository.Files.Where(f => f.IsIn("docs") && !f.IsIn("docs/adr")).Select(f => f.Path)
            .Concat(["README.md", "deploy/README.md", "deploy/kubernetes/README.md"])
            .Except(Reference).Except(Section("Internals")));

    [Fact]
    public void The_reference_has_at_most_10000_words() => AtMost(10_000, Reference);

    [Fact]
    public void The_path_to_production_has_at_most_8000_words() => AtMost(8_000, PathToProduction);

    [Fact]
    public void The_path_to_production_needs_at_most_ten_terms()
    {
        string terms = ManualPage.Read("docs/CONCEPTS.md").Split("\n## Ten terms")[1].Split("\n## ")[0];
        Assert.InRange(terms.Split('\n').Count(line => line.StartsWith("| ", StringComparison.Ordinal)) - 1, 1, 10);
        Finding.None(
            from page in PathToProduction
            from term in InternalTerm().Matches(Code().Replace(Text(page), ""))
            select $"{page}: '{term.Value}' is not among the terms of CONCEPTS.md");
    }

    private static void AtMost(int budget, IEnumerable<string> pages)
    {
        (string Page, int Words)[] counts = [.. pages.Select(page => (page, Word().Count(Text(page))))];
        int total = counts.Sum(count => count.Words);
        Assert.True(
            total > 0 && total <= budget, $"{total} words, for a budget of {budget}: {string.Join(", ", counts)}");
    }

    /// <summary>The pages that the index lists under a heading.</summary>
    private static IEnumerable<string> Section(string heading) => LinkTarget()
        .Matches(ManualPage.Read("docs/README.md").Split($"\n## {heading}")[1].Split("\n## ")[0])
        .Select(link => DocumentationRules.Within("docs", link.Groups["to"].Value));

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
