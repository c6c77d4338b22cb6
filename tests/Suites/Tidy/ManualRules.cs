using System.Text;
using System.Text.RegularExpressions;

namespace Ccr.Tidy;

/// <summary>
/// docs/ is a manual of today's product: short pages, and no records of runs. Those stay beside the tools that make
/// them (tests/Tools/Ledger/evidence, bench/results), lists of cures in tests/bugs.md, the past in the history.
/// </summary>
internal static partial class ManualRules
{
    public const int PageKilobytesMax = 18;
    public const int AllKilobytesMax = 134;

    private const int Kilobyte = 1_000;

    /// <summary>A page that a test writes from the code is as long as the code makes it.</summary>
    private const string Written = "docs/STATE-TABLES.md";

    public static IEnumerable<string> Check(IReadOnlyCollection<SourceFile> files)
    {
        foreach (SourceFile file in files)
        {
            if (!file.Path.EndsWith(".md", StringComparison.Ordinal))
            {
                yield return $"{file.Path}: docs/ has pages alone; what a tool reads or writes stays beside that tool";
            }

            if (KilobytesOf([file]) > PageKilobytesMax && file.Path != Written)
            {
                yield return $"{file.Path}: {KilobytesOf([file])} KB; {PageKilobytesMax} is the limit of a page";
            }

            foreach (int i in RecordsOfRuns(file))
            {
                yield return $"{file.At(i)}: a record of a run: keep it beside the tool that made it";
            }
        }

        // Decisions are no part of the manual: their number grows.
        int all = KilobytesOf(files.Where(f => !f.IsIn("docs/adr") && f.Path != Written));
        if (all > AllKilobytesMax)
        {
            yield return $"docs/ has {all} KB; {AllKilobytesMax} is the limit: say what holds today, once, and shorter";
        }
    }

    /// <summary>Their bytes together, rounded up: one byte beyond a limit is beyond it.</summary>
    private static int KilobytesOf(IEnumerable<SourceFile> files) =>
        (files.Sum(f => Encoding.UTF8.GetByteCount(f.Text)) + Kilobyte - 1) / Kilobyte;

    private static IEnumerable<int> RecordsOfRuns(SourceFile file) =>
        Enumerable.Range(0, file.Lines.Length).Where(i => DatedRow().IsMatch(file.Lines[i]));

    /// <summary>A row of a table with a day or a commit in a cell of its own.</summary>
    [GeneratedRegex(@"^\|.*\| *`?(20\d\d-\d\d-\d\d|[0-9a-f]{7,40}\+?)`? *\|")]
    private static partial Regex DatedRow();
}
