using System.Text;

namespace Ccr.Ledger;

/// <summary>evidence/README.md: what the runs did. A program writes all of it.</summary>
internal static class Page
{
    private static readonly string[] Layers =
        [
            "model", "explorer", "simulator", "teeth", "log-damage", "log-space", "processes", "databases",
            "histories", "hostile-bytes", "artemis", "groups", "doors",
        ];

    /// <summary>The page.</summary>
    /// <param name="test">What <c>./ccr test</c> left.</param>
    /// <param name="soak">What <c>./ccr soak</c> left.</param>
    public static string Render(IReadOnlyList<Entry> test, IReadOnlyList<Entry> soak)
    {
        StringBuilder page = new(Introduction);
        Times.Table(page, [.. test.Where(e => e.Layer == Times.Layer)]);
        Table(page, "## The last `./ccr test` that was noted", [.. test.Where(e => e.Layer != Times.Layer)]);
        Table(page, "## The last `./ccr soak` that was noted", soak);
        page.Append(Closing);
        return page.ToString();
    }

    private static void Table(StringBuilder page, string title, IReadOnlyList<Entry> entries)
    {
        page.Append('\n').Append(title).Append("\n\n");
        if (entries.Count == 0)
        {
            page.Append("No run was noted yet.\n");
            return;
        }

        page.Append("| layer | run | what it did | what it found | seconds | commit | day |\n");
        page.Append("|---|---|---|---|---|---|---|\n");
        foreach (Entry entry in entries
            .OrderBy(e => Array.IndexOf(Layers, e.Layer))
            .ThenBy(e => e.Part, StringComparer.Ordinal))
        {
            page.Append(entry.Row()).Append('\n');
        }
    }

    private const string Introduction = """
        # What the tests did

        `./ccr ledger` writes this page from the files beside it, one for each run of a layer; a test compares the two.
        [TESTING](../../../../docs/TESTING.md) says what each layer is, and how to run it. A "+" behind a commit: files
        had changed since.

        """;

    private const string Closing = """

        ## How to add to it

        `./ccr test; ./ccr ledger` notes a test run, `./ccr soak; ./ccr ledger` a soak, whether it failed or not; commit
        this folder with it. A layer makes its run inside `Ccr.Evidence`: that notes only what was counted, and the
        failure, if there was one. When a whole group ran, rows of runs that it does not make any more drop out.

        """;
}
