using System.Text.RegularExpressions;

namespace Ccr.Style.Tests;

/// <summary>A link to a heading still finds it after a page was edited, and an index lists every page.</summary>
public sealed partial class HeadingLinkTests
{
    private static IEnumerable<SourceFile> Pages => Repository.Files.Where(f => Path.GetExtension(f.Path) == ".md");

    [Fact]
    public void Every_link_to_a_heading_finds_it() => Finding.None(MissingHeadings([.. Pages]));

    [Fact]
    public void A_link_to_a_missing_heading_is_found()
    {
        SourceFile target = new("docs/a.md", "# Back up, move\n```sh\n# gone\n```\n[here](#back-up-move)");
        SourceFile page = new("README.md", "[one](docs/a.md#back-up-move), [two](docs/a.md#gone), [web](https://a#b)");
        Assert.Contains("docs/a.md#gone", Assert.Single(MissingHeadings([target, page])), StringComparison.Ordinal);
    }

    /// <summary>The index of a page is the nearest README.md at or above it, other than the page itself.</summary>
    [Fact]
    public void An_index_lists_every_page()
    {
        SourceFile[] manual = [.. Pages.Where(f => f.IsIn("docs"))];
        Finding.None(
            from page in manual
            where page.Path != "docs/README.md"
            let index = manual.Where(f => f != page && Path.GetFileName(f.Path) == "README.md")
                .Where(f => page.Path.StartsWith(f.Path[..^"README.md".Length], StringComparison.Ordinal))
                .MaxBy(f => f.Path.Length)!
            let link = page.Path[(index.Path.Length - "README.md".Length)..]
            where !index.Text.Contains($"]({link})", StringComparison.Ordinal)
            select $"{index.Path}: add a link to {link}");
    }

    private static IEnumerable<string> MissingHeadings(IReadOnlyList<SourceFile> pages) =>
        from page in pages
        from link in Link().Matches(page.Text)
        let file = link.Groups["file"].Value
        let path = file.Length == 0 ? page.Path : DocumentationRules.Within(Path.GetDirectoryName(page.Path)!, file)
        from target in pages
        where target.Path == path && !AnchorsOf(target).Contains(link.Groups["anchor"].Value)
        select $"{page.Path}: there is no heading for {path}#{link.Groups["anchor"].Value}";

    /// <summary>As GitHub derives them: lower case, without punctuation, and with hyphens for spaces.</summary>
    internal static IEnumerable<string> AnchorsOf(SourceFile page) =>
        Heading().Matches(Fence().Replace(page.Text, "")).Select(
            heading => Punctuation().Replace(heading.Groups[1].Value, "").Replace(' ', '-').ToLowerInvariant());

    [GeneratedRegex(@"\]\((?<file>[^)#:\s]*)#(?<anchor>[^)\s]+)\)")]
    private static partial Regex Link();

    [GeneratedRegex("^#+ (.+)$", RegexOptions.Multiline)]
    private static partial Regex Heading();

    [GeneratedRegex("^```.*?^```", RegexOptions.Multiline | RegexOptions.Singleline)]
    private static partial Regex Fence();

    [GeneratedRegex(@"[^\w -]")]
    private static partial Regex Punctuation();
}
