using Ccr.AtomicActions;

namespace Ccr.Explorer.Tests;

/// <summary>
/// Cells of the table of reports that no exploration took. A lane is brought to each of them by ReportTableTests.
/// </summary>
internal static class ReportCells
{
    internal static void Write()
    {
        string[] never = [.. ReportTable.NeverTaken];
        int count = Enum.GetValues<Situation>().Length * Enum.GetValues<Report>().Length;
        string text = $"# Cells of the table of reports that the explorer never took: {never.Length} of {count}\n\n"
            + string.Join('\n', never.Select(cell => "- " + cell)) + "\n";
        Console.WriteLine(text);
        string? folder = Environment.GetEnvironmentVariable("CCR_EVIDENCE");
        if (!string.IsNullOrEmpty(folder))
        {
            File.WriteAllText(Path.Combine(folder, "explorer.report-cells.md"), text);
        }
    }
}
