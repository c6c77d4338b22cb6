using System.Text.RegularExpressions;

namespace Ccr.Style.Tests;

/// <summary>
/// docs/ is a manual of today's product. Results of runs go to artifacts/, and the past stays in the git history.
/// </summary>
internal static partial class ManualRules
{
    public static IEnumerable<string> Check(IReadOnlyCollection<SourceFile> files)
    {
        foreach (SourceFile file in files)
        {
            if (!file.Path.EndsWith(".md", StringComparison.Ordinal))
            {
                yield return $"{file.Path}: docs/ has pages alone; what a tool reads or writes stays beside that tool";
            }

            foreach (int i in RecordsOfRuns(file))
            {
                yield return $"{file.At(i)}: a record of a run: such results go to artifacts/";
            }
        }
    }

    private static IEnumerable<int> RecordsOfRuns(SourceFile file) =>
        Enumerable.Range(0, file.Lines.Length).Where(i => DatedRow().IsMatch(file.Lines[i]));

    /// <summary>A row of a table with a day or a commit in a cell of its own.</summary>
    [GeneratedRegex(@"^\|.*\| *`?(20\d\d-\d\d-\d\d|[0-9a-f]{7,40}\+?)`? *\|")]
    private static partial Regex DatedRow();
}
