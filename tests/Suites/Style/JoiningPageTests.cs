namespace Ccr.Style.Tests;

/// <summary>The reference shows the table that JoiningTableTests compares with real transactions.</summary>
public sealed class JoiningPageTests
{
    private const int WayWidth = 37;

    [Fact]
    public void The_page_has_the_recorded_table()
    {
        (string Way, string[] Cells)[] rows =
        [
            .. from line in ManualPage.Read("tests/Suites/Http/Joining/table.txt").Split('\n')
               where line is [not ('#' or ' '), ..]
               select (line[..WayWidth].Trim(), line[WayWidth..].Split(' ', StringSplitOptions.RemoveEmptyEntries)),
        ];

        GeneratedTable.Check(
            "docs/reference/joining.md", "joining",
            ["Code", "`RunAsync`", "Scope", "Entered", "Message", "Handler", "Handler's `RunAsync`"],
            rows.Select(row => (string[])[row.Way, .. row.Cells.Select(Shown)]));
    }

    private static string Shown(string cell) => cell switch { "joins" => "✓", "no-row" => "∅", _ => cell };
}
