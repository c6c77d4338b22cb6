using System.Text.RegularExpressions;

namespace Ccr.Style.Tests;

/// <summary>Alerts rely on the IDs and names of log events, and on the kinds of problems.</summary>
public sealed partial class LogEventTests
{
    private const string Page = "docs/LOG-EVENTS.md";

    private static IEnumerable<SourceFile> Product => Repository.CSharp.Where(file => file.IsIn("src"));

    private static string[][] Rows =>
        [.. Row().Matches(TextOf(Page)).Select(row => row.Value.Split('|', StringSplitOptions.TrimEntries)[1..^1])];

    [Fact]
    public void The_page_has_the_id_name_and_level_of_every_event()
    {
        List<string> recorded = [.. Rows.Select(row => string.Join(" | ", row[..3]))];
        string[] missing =
        [
            .. from file in Product
               from found in Event().Matches(file.Text)
               let row = RowOf(found, file)
               where !recorded.Remove(row)
               select $"{file.Path}: {Page} needs the row | {row} | meaning | first step | what not to do |",
        ];

        Finding.None([.. missing, .. recorded.Select(row => $"{Page}: the event {row} was changed or removed")]);
    }

    [Fact]
    public void Ids_and_names_are_unique()
    {
        Assert.Distinct(Rows.Select(row => row[0]));
        Assert.Distinct(Rows.Select(row => row[1]));
    }

    [Fact]
    public void Every_warning_has_a_meaning_and_advice() => Finding.None(
        from row in Rows
        where row[2] is not ("Information" or "Debug") && (row.Length != 6 || row.Contains(""))
        select $"{Page}: fill in all columns of event {row[0]}");

    [Fact]
    public void Nothing_is_logged_without_an_event() => Finding.None(
        from file in Product
        from call in UnnamedCall().Matches(CSharpText.CodeOf(file.Text))
        select $"{file.Path}: replace {call.Value}...) by a [LoggerMessage] method with an ID");

    [Fact]
    public void Every_kind_of_problem_has_a_section()
    {
        string page = TextOf("docs/TROUBLESHOOTING.md");
        MatchCollection kinds = Constant().Matches(TextOf("src/Client/Health/ProblemKinds.cs"));

        Assert.NotEmpty(kinds);
        Assert.All(kinds, kind => Assert.Matches($"(?im)^#+ {kind.Groups[1].Value.Replace('-', '.')}$", page));
    }

    private static string TextOf(string path) => Repository.Files.Single(file => file.Path == path).Text;

    private static string RowOf(Match found, SourceFile file)
    {
        string Part(string name, string otherwise) => found.Groups[name].Success ? found.Groups[name].Value : otherwise;

        string id = Part("id", "NO ID");
        Match constant = Regex.Match(file.Text, $@"\b{id} = (\d+)");
        id = constant.Success ? constant.Groups[1].Value : id;
        return $"{id} | {Part("name", found.Groups["method"].Value)} | {Part("level", "Varies")}";
    }

    [GeneratedRegex(
        """\[LoggerMessage\(\s*((EventId = )?(?<id>\w+),\s*)?((Level = )?LogLevel\.(?<level>\w+))?"""
        + """(EventName = "(?<name>\w+)"|.)*?partial void (?<method>\w+)""",
        RegexOptions.Singleline | RegexOptions.ExplicitCapture)]
    private static partial Regex Event();

    [GeneratedRegex(@"^\| \d+ \|.*", RegexOptions.Multiline)]
    private static partial Regex Row();

    [GeneratedRegex(@"\.Log(Trace|Debug|Information|Warning|Error|Critical)\(|\.Log\(\s*LogLevel\.")]
    private static partial Regex UnnamedCall();

    [GeneratedRegex("const string \\w+ = \"(.*)\"")]
    private static partial Regex Constant();
}
