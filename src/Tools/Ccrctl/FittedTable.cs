using Spectre.Console;
using Spectre.Console.Rendering;

namespace Ccr.Ccrctl;

/// <summary>
/// Fits a table into a terminal without breaking a word. It first leaves out empty columns and details, and wraps the
/// widest column. If that is not enough, each row becomes a block of names and values.
/// </summary>
internal static class FittedTable
{
    /// <summary>A column has a border and two spaces, and the table one more border.</summary>
    private const int Frame = 3;

    private const int WrappedMin = 16;

    public static IRenderable Of(string[] columns, List<string[]> rows, string[] details, int width)
    {
        int[] all = [.. Enumerable.Range(0, columns.Length)];
        string[][] cells = Array.ConvertAll(all, i => rows.Select(row => row[i]).Append(columns[i]).ToArray());
        int[] widths = Array.ConvertAll(cells, column => column.Max(cell => cell.GetCellWidth()));
        int[] filled = Array.FindAll(all, i => rows.Exists(row => row[i].Length > 0));
        int[] shown = Excess(all) <= 0 ? all
            : Excess(filled) <= 0 ? filled
            : Array.FindAll(filled, i => !details.Contains(columns[i]));
        if (Excess(shown) is > 0 and var excess)
        {
            int widest = shown.MaxBy(i => widths[i] - LongestWord(cells[i]));
            widths[widest] -= excess;
            if (widths[widest] < Math.Max(WrappedMin, LongestWord(cells[widest])))
            {
                return new Rows(rows.Select(row => Block(columns, row, width)));
            }
        }

        Table table = new Table().Border(TableBorder.Rounded);
        Array.ForEach(shown, i => table.AddColumn(new TableColumn(Bold(columns[i])).Width(widths[i])));
        rows.ForEach(row => table.AddRow(shown.Select(i => new Text(row[i]))));
        return table;

        int Excess(int[] some) => some.Sum(i => widths[i] + Frame) + 1 - width;
    }

    private static int LongestWord(string[] cells) =>
        cells.SelectMany(cell => cell.Split(' ')).Max(word => word.GetCellWidth());

    private static Text Bold(string text) => new(text, new Style(decoration: Decoration.Bold));

    /// <summary>It has no frame, which leaves room for a SHA-256 fingerprint.</summary>
    private static Rows Block(string[] columns, string[] row, int width)
    {
        int nameWidth = columns.Max(name => name.Length);
        return new Rows(columns.Zip(row).Where(field => field.Second.Length > 0)
            .Select(field => Field(field.First, field.Second)).Append(new Text(" ")));

        IRenderable Field(string name, string value) => nameWidth + 1 + LongestWord([value]) > width
            ? new Rows(Bold(name), new Unfolded(WordWrap.Of(value, width)))
            : new Table().Border(TableBorder.None).HideHeaders()
                .AddColumn(new TableColumn("").Width(nameWidth).NoWrap()).AddColumn("")
                .AddRow(Bold(name), new Text(value));
    }

    /// <summary>Spectre's Text breaks a word at the right edge. A user could not copy it in one piece.</summary>
    private sealed class Unfolded(string text) : Renderable
    {
        protected override IEnumerable<Segment> Render(RenderOptions options, int maxWidth) => [new Segment(text)];
    }
}
