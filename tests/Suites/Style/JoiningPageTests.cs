namespace Ccr.Style.Tests;

/// <summary>The reference shows the table that JoiningTableTests compares with real transactions.</summary>
public sealed class JoiningPageTests
{
    private const int WayWidth = 37, SharedColumns = 6;

    [Fact]
    public void The_page_has_the_recorded_table()
    {
        (string Way, string[] Cells)[] rows =
        [
            .. from line in ManualPage.Read("tests/Suites/Http/Joining/table.txt").Split('\n')
               where line is [not ('#' or ' '), ..]
               select (line[..WayWidth].Trim(), line[WayWidth..].Split(' ', StringSplitOptions.RemoveEmptyEntries)),
        ];

        // The page has one pair of columns for HTTP and gRPC.
        Assert.All(rows, row => Assert.Equal(row.Cells[^4..^2], row.Cells[^2..]));
        GeneratedTable.Check(
            "docs/reference/joining.md", "joining",
            ["Code", "`RunAsync`", "Scope", "Entered", "Message", "Handler", "Handler's `RunAsync`"],
            rows.Select(row => (string[])[row.Way, .. row.Cells[..SharedColumns].Select(Shown)]));
    }

    private static string Shown(string cell) => cell switch { "joins" => "✓", "no-row" => "∅", _ => cell };
}
