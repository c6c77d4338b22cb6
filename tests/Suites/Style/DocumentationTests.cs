using System.Text.RegularExpressions;

namespace Ccr.Style.Tests;

/// <summary>Documents lead where they say, and every public type says what it is.</summary>
public sealed partial class DocumentationTests
{
    [Fact]
    public void Every_public_type_has_a_summary() =>
        Finding.None(DocumentationRules.Undocumented(Repository.CSharp.Where(f => f.IsIn("src"))));

    [Fact]
    public void Links_between_documents_lead_somewhere() => Finding.None(Repository.Files
        .Where(f => f.Path.EndsWith(".md", StringComparison.Ordinal))
        .SelectMany(f => DocumentationRules.BrokenLinks(f, Exists)));

    /// <summary>A run of empty lines is what an edit leaves of a lost example.</summary>
    [Fact]
    public void No_page_has_a_gap() => Finding.None(
        from page in Repository.Files
        where page.Path.EndsWith(".md", StringComparison.Ordinal)
        where page.Text.Contains("\n\n\n\n", StringComparison.Ordinal)
        select $"{page.Path} has three empty lines in a row");

    [Fact]
    public void The_changelog_has_its_shape() => Finding.None(
        Repository.Files.Where(f => f.Path == "CHANGELOG.md").SelectMany(DocumentationRules.ChangelogShape)
            .Concat(Exists("CHANGELOG.md") ? [] : ["CHANGELOG.md is missing"]));

    [Fact]
    public void The_test_that_is_named_for_a_rule_is_there()
    {
        string page = Repository.Files.Single(f => f.Path == "tests/rules.md").Text;
        Match[] named = RuleTest().Matches(page).ToArray();
        Assert.Equal(24, named.Length);
        Finding.None(
            from rule in named
            let folder = "tests/Suites/" + rule.Groups["folder"].Value
            let method = " " + rule.Groups["test"].Value + "("
            where !Repository.CSharp.Any(f => f.IsIn(folder) && f.Text.Contains(method, StringComparison.Ordinal))
            select $"tests/rules.md: {folder} has no test{method})");
    }

    [Fact]
    public void Commands_of_ccrctl_that_a_reader_is_told_of_are_there()
    {
        string commands = string.Concat(
            Repository.CSharp.Where(f => f.IsIn("src/Tools/Ccrctl/Commands")).Select(f => f.Text));
        Finding.None(
            from file in Repository.Files
            where Path.GetExtension(file.Path) == ".md" || (Path.GetExtension(file.Path) == ".cs" && file.IsIn("src"))
            from line in file.Lines
            where !line.TrimStart().StartsWith("//", StringComparison.Ordinal)
            from Match command in Command().Matches(line)
            let name = command.Groups["name"].Value
            where !commands.Contains($"\"{name}\", \"", StringComparison.Ordinal) // and what it does
            select $"{file.Path}: ccrctl has no command {name}");
    }

    // Behind a quotation mark of some kind: otherwise it may be a sentence about ccrctl.
    [GeneratedRegex(@"[`'""]ccrctl (?<name>[a-z]+(-[a-z]+)*)")]
    private static partial Regex Command();

    [GeneratedRegex(@"^\| SEM-\d+ \| (?<folder>[\w/]+) `(?<test>\w+)` \|$", RegexOptions.Multiline)]
    private static partial Regex RuleTest();

    private static bool Exists(string path) => Path.Exists(Path.Combine(Repository.Root, path));
}
