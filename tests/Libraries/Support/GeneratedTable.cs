namespace Ccr.TestSupport;

/// <summary>A table of the reference that is generated from the source.</summary>
internal static class GeneratedTable
{
    private const string End = "<!-- end -->";

    private static readonly Lock s_writing = new();

    /// <summary>Compares the table with the page. With CCR_WRITE_PAGE=reference, it first updates the page.</summary>
    public static void Check(string page, string name, string[] columns, IEnumerable<string[]> rows)
    {
        string expected = $"\n{Row(columns)}|{string.Concat(columns.Select(_ => "---|"))}\n"
            + $"{string.Concat(rows.Select(Row))}\n";
        string begin = $"<!-- generated: {name} -->\n";
        lock (s_writing)
        {
            string text = ManualPage.Read(page).ReplaceLineEndings("\n");
            Assert.Contains(begin, text, StringComparison.Ordinal);
            int first = text.IndexOf(begin, StringComparison.Ordinal) + begin.Length;
            int end = text.IndexOf(End, first, StringComparison.Ordinal);
            if (Environment.GetEnvironmentVariable("CCR_WRITE_PAGE") == "reference")
            {
                File.WriteAllText(Path.Combine(ManualPage.Root, page), text[..first] + expected + text[end..]);
                return;
            }

            Assert.True(
                text[first..end] == expected,
                $"{page}: the table '{name}' differs from the source. Run this test with CCR_WRITE_PAGE=reference.");
        }
    }

    private static string Row(string[] cells) => $"|{string.Concat(cells.Select(c => c == "" ? " |" : $" {c} |"))}\n";
}
