using System.Globalization;
using System.Text.RegularExpressions;
using System.Xml.Linq;

namespace Ccr.Style.Tests;

/// <summary>Alerts rely on the IDs and names of log events, and on the kinds of problems.</summary>
public sealed partial class LogEventTests
{
    private const string Page = "docs/reference/log-events.md";

    private static IEnumerable<SourceFile> Product => Repository.CSharp.Where(file => file.IsIn("src"));

    private static string[][] Events =>
    [
        .. Product.SelectMany(file => Event().Matches(file.Text).Select(found => RowOf(found, file)))
            .OrderBy(row => int.Parse(row[0], CultureInfo.InvariantCulture)),
    ];

    [Fact]
    public void The_page_has_every_event_and_loses_none()
    {
        string[][] events = Events;
        Finding.None(
            from row in Row().Matches(TextOf(Page))
            where !events.Any(one => $"| {string.Join(" | ", one[..3])} |" == row.Value)
            select $"{Page}: the event {row.Value} was changed or removed");

        GeneratedTable.Check(Page, "events", ["ID", "Name", "Level", "Meaning", "What to do"], events);
    }

    [Fact]
    public void Ids_and_names_are_unique()
    {
        Assert.Distinct(Events.Select(row => row[0]));
        Assert.Distinct(Events.Select(row => row[1]));
    }

    [Fact]
    public void Every_event_has_a_meaning_and_every_warning_has_advice() => Finding.None(
        from row in Events
        where row[3] == "" || (row[2] is not ("Information" or "Debug") && row[4] == "")
        select $"Event {row[0]}: give its meaning in <summary>, and advice for a warning in <remarks>");

    [Fact]
    public void Nothing_is_logged_without_an_event() => Finding.None(
        from file in Product
        from call in UnnamedCall().Matches(CSharpText.CodeOf(file.Text))
        select $"{file.Path}: replace {call.Value}...) by a [LoggerMessage] method with an ID");

    [Fact]
    public void Every_kind_of_problem_has_a_section()
    {
        string page = TextOf("docs/operations/troubleshooting.md");
        MatchCollection kinds = Constant().Matches(TextOf("src/Common/Health/ProblemKinds.cs"));

        Assert.NotEmpty(kinds);
        Assert.All(kinds, kind => Assert.Matches($"(?im)^#+ {kind.Groups[1].Value.Replace('-', '.')}$", page));
    }

    private static string TextOf(string path) => Repository.Files.Single(file => file.Path == path).Text;

    private static string[] RowOf(Match found, SourceFile file)
    {
        string Part(string name, string otherwise) => found.Groups[name].Success ? found.Groups[name].Value : otherwise;

        string id = Part("id", "NO ID");
        Match constant = Regex.Match(file.Text, $@"\b{id} = (\d+)");
        id = constant.Success ? constant.Groups[1].Value : id;
        XElement comment = XElement.Parse($"<doc>{Part("doc", "").Replace("///", "", StringComparison.Ordinal)}</doc>");
        return
        [
            id, Part("name", found.Groups["method"].Value), Part("level", "Varies"),
            XmlComment.Markdown(comment.Element("summary")), XmlComment.Markdown(comment.Element("remarks")),
        ];
    }

    [GeneratedRegex(
        """(?<doc>(///[^\n]*\n *)*)"""
        + """\[LoggerMessage\(\s*((EventId = )?(?<id>\w+),\s*)?((Level = )?LogLevel\.(?<level>\w+))?"""
        + """(EventName = "(?<name>\w+)"|.)*?partial void (?<method>\w+)""",
        RegexOptions.Singleline | RegexOptions.ExplicitCapture)]
    private static partial Regex Event();

    [GeneratedRegex(@"^\| \d+ \| \w+ \| \w+ \|", RegexOptions.Multiline)]
    private static partial Regex Row();

    [GeneratedRegex(@"\.Log(Trace|Debug|Information|Warning|Error|Critical)\(|\.Log\(\s*LogLevel\.")]
    private static partial Regex UnnamedCall();

    [GeneratedRegex("const string \\w+ = \"(.*)\"")]
    private static partial Regex Constant();
}
