using System.Text.RegularExpressions;

namespace Ccr.Style.Tests;

/// <summary>The pages that lead to production need few terms.</summary>
public sealed partial class TermTests
{
    private static readonly string[] PathToProduction =
    [
        "README.md", "docs/choosing.md", "docs/dotnet/getting-started.md", "docs/concepts.md", "docs/guarantees.md",
        "docs/operations/checklist.md",
    ];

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

    /// <summary>What a reader sees, including the code.</summary>
    private static string Text(string page) => Comment().Replace(LinkTarget().Replace(ManualPage.Read(page), "]"), "");

    [GeneratedRegex(@"\]\((?<to>[^)\s]+)\)")]
    private static partial Regex LinkTarget();

    [GeneratedRegex("<!--.*?-->")]
    private static partial Regex Comment();

    [GeneratedRegex("```.*?```|`[^`]*`", RegexOptions.Singleline)]
    private static partial Regex Code();

    [GeneratedRegex(
        @"\b(slot|fenc(e|ed|ing)|epoch|lane|incarnation|subordinate|superior|jacket)s?\b", RegexOptions.IgnoreCase)]
    private static partial Regex InternalTerm();
}
