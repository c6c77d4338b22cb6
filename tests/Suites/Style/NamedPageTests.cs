using System.Text.RegularExpressions;

namespace Ccr.Style.Tests;

/// <summary>Messages, alerts and comments that name a page of the manual lead to it.</summary>
public sealed partial class NamedPageTests
{
    private static readonly string[] Folders = ["asn1", "bench", "demo", "deploy", "eng", "samples", "src"];

    /// <summary>The script of the site is left out, because it writes the pages that it names.</summary>
    [Fact]
    public void Every_page_that_the_product_names_exists() => Finding.None(Missing(
        Repository.Files.Where(f => Folders.Any(f.IsIn) && Path.GetExtension(f.Path) != ".md")
            .Where(f => f.Path != "eng/docs.sh"),
        [.. Repository.Files.Where(f => Path.GetExtension(f.Path) == ".md")]));

    [Theory]
    [InlineData("See docs/operations/DBA.md#standbys, DBA.md and docs/internals/adr/0005.", 0)]
    [InlineData("runbook: operations/DBA.md#standbys", 0)]
    [InlineData("Documentation=file:/usr/share/doc/ccr/docs/operations/DBA.md", 0)]
    [InlineData("Create the tables (docs/DBA.md).", 1)]
    [InlineData("runbook: DBA.md#standbys", 1)]
    [InlineData("runbook: operations/DBA.md#gone", 1)]
    [InlineData("// GONE.md and docs/adr/0005", 2)]
    public void A_missing_page_or_heading_is_found(string line, int findings) => Assert.Equal(
        findings,
        Missing(
            [new("src/a.cs", line)],
            [new("docs/operations/DBA.md", "## Standbys"), new("docs/internals/adr/0005-table.md", "")]).Count());

    private static IEnumerable<string> Missing(IEnumerable<SourceFile> files, IReadOnlyList<SourceFile> pages) =>
        from file in files
        from line in file.Lines.Index()
        where line.Item.Contains(".md", StringComparison.Ordinal)
            || line.Item.Contains("adr/", StringComparison.Ordinal)
        from name in Name().Matches(line.Item)
        let anchor = name.Groups["anchor"]
        where !pages.Any(page => IsMeant(page.Path, file, name.Groups["page"].Value, anchor.Success)
            && (!anchor.Success || HeadingLinkTests.AnchorsOf(page).Contains(anchor.Value)))
        select $"{file.At(line.Index)}: there is no {name.Value}";

    /// <summary>
    /// A path starts at the root, at docs or beside the file. An ADR may be named by its number. A comment may give
    /// only the page's name. A name with an anchor is part of an address, so it needs its directory.
    /// </summary>
    private static bool IsMeant(string path, SourceFile file, string name, bool hasAnchor) =>
        path == name || path == $"docs/{name}"
        || path == DocumentationRules.Within(Path.GetDirectoryName(file.Path)!, name)
        || path.StartsWith($"{name}-", StringComparison.Ordinal)
        || (!hasAnchor && Path.GetFileName(path) == name);

    // A relative link in a message belongs to a generated page, whose links are checked there.
    [GeneratedRegex(@"(?:(?<=/doc/ccr/|\}\}/)|(?<![\w/.*$-]))"
        + @"(?<page>docs/[a-z/]*adr/\d{4}(?![\w-])|\w[\w/-]*\.md\b)(?:#(?<anchor>[\w-]+))?")]
    private static partial Regex Name();
}
