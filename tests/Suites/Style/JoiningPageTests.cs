namespace Ccr.Style.Tests;

/// <summary>The manual shows the table that JoiningTableTests compares with real transactions.</summary>
public sealed class JoiningPageTests
{
    private const int WayWidth = 37, FirstHandlerColumn = 4;

    /// <summary>The recorded places that each column of the page stands for.</summary>
    private static readonly int[][] Columns = [[0, 3, 5], [1], [2, 4]];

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
            "docs/dotnet/transactions.md", "joining",
            ["Code", "`RunAsync`", "Scope", "Entered"],
            from row in rows
            let name = FullNames.GetValueOrDefault(row.Way, row.Way)
            select (string[])[name, .. Columns.Select(places => Merged(name, row.Cells, places))]);
    }

    /// <summary>The page explains two kinds of rows in which the places of one column differ.</summary>
    private static string Merged(string name, string[] cells, int[] places)
    {
        string[] shown = [.. places.Select(place => Shown(name, cells[place], place)).Distinct()];
        return shown switch
        {
            [var all] => all,
            ["✓", "error"] when name.Contains("driver's") || name.Contains("without UseCcr") => "✓ or error ¹",
            [var one, var other] when name.StartsWith("a late task", StringComparison.Ordinal) => $"{one} or {other} ²",
            _ => throw new InvalidDataException($"The places of one column differ for '{name}'."),
        };
    }

    private static string Shown(string name, string cell, int column) => cell switch
    {
        "joins" when IsSeparateCommit(name, column) => "separate",
        "joins" => "✓",
        "no-row" => "writes nothing",
        "stays" => "fails, but the write remains",
        _ => cell,
    };

    /// <summary>A late task joins only while its handler's request still runs.</summary>
    private static bool IsSeparateCommit(string name, int column) =>
        name.StartsWith("a late task", StringComparison.Ordinal)
        && (column < FirstHandlerColumn || name.EndsWith("after the end", StringComparison.Ordinal));
}
