using System.Globalization;

namespace Ccr.Bench;

/// <summary>A figure as docs/FIGURES.md shows it. The figures with the same label share one row.</summary>
/// <param name="Label">The first column of the row.</param>
/// <param name="Text">The figure's part of the second column.</param>
internal sealed record PageCell(string Label, string Text)
{
    private const string Same = "about the same";

    /// <summary>Runs differ by more than this, even where the turns of one run agree.</summary>
    private const double Noise = 0.05;

    internal static PageCell OfRatio(string label, double ratio, bool turnsDisagree) => new(
        label,
        turnsDisagree || Math.Round(Math.Abs(ratio - 1), 2) <= Noise
            ? Same
            : ratio.ToString(ratio < 2 ? "0.00" : "0.0", CultureInfo.InvariantCulture) + "x");

    internal static PageCell OfValue(string label, double value, string unit) =>
        new(label, $"{value.ToString(value < 10 ? "0.0" : "N0", CultureInfo.InvariantCulture)} {unit}");

    /// <summary>The Markdown rows of one benchmark.</summary>
    internal static IEnumerable<string> RowsOf(string benchmark, IEnumerable<Figure> figures) =>
        from cell in figures.Select(figure => figure.Cell).OfType<PageCell>()
        group cell.Text by cell.Label into row
        select $"| {row.Key} | {(row.All(text => text == Same) ? Same : string.Join(", ", row))} | `{benchmark}` |";
}
