namespace Ccr.Style.Tests;

/// <summary>The reference shows the table that JoiningTableTests compares with real transactions.</summary>
public sealed class JoiningPageTests
{
    private const int WayWidth = 37, FirstHandlerColumn = 4;

    /// <summary>The recorded table has narrow labels, some of which refer to the row above.</summary>
    private static readonly Dictionary<string, string> FullNames = new()
    {
        ["the same, only reading"] = "a context without UseCcr, only reading",
        ["two of them, only reading"] = "two connections of a driver, only reading",
        ["a driver's, opened earlier"] = "a driver's connection, opened earlier",
        ["a driver's, Enlist=false"] = "a driver's connection, Enlist=false",
        ["the same, in an inner scope"] = "a RunAsync, not awaited, in an inner scope",
        ["the same, which fails"] = "a RunAsync, not awaited, which fails",
        ["a late task's RunAsync, after it"] = "a late task with RunAsync, after the end",
    };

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
            from row in rows
            let name = FullNames.GetValueOrDefault(row.Way, row.Way)
            select (string[])[name, .. row.Cells.Select((cell, column) => Shown(name, cell, column))]);
    }

    private static string Shown(string name, string cell, int column) => cell switch
    {
        "joins" when IsSeparateCommit(name, column) => "separate",
        "joins" => "✓",
        "no-row" => "∅",
        _ => cell,
    };

    /// <summary>A late task joins only while its handler's request still runs.</summary>
    private static bool IsSeparateCommit(string name, int column) =>
        name.StartsWith("a late task", StringComparison.Ordinal)
        && (column < FirstHandlerColumn || name.EndsWith("after the end", StringComparison.Ordinal));
}
