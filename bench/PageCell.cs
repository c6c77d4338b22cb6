using System.Globalization;

namespace Ccr.Bench;

/// <summary>A figure as docs/reference/performance.md shows it. Figures with the same label share one row.</summary>
/// <param name="Label">The first column of the row.</param>
/// <param name="Text">The figure's column. A row has one for each number of clients.</param>
internal sealed record PageCell(string Label, string Text)
{
    private const string Same = "about the same";

    /// <summary>Runs differ by more than this, even where the turns of one run agree.</summary>
    private const double Noise = 0.05;

    /// <summary>Turns that lie on both sides of 1, and not all close to it, show no ratio and no equality.</summary>
    internal static PageCell OfRatio(string label, double ratio, (double Low, double High)? middleHalf) => new(
        label,
        middleHalf is ( < 1, > 1) and var (low, high) && !(IsNearOne(low) && IsNearOne(high))
            ? $"too noisy ({Factor(low)} to {Factor(high)})"
            : IsNearOne(ratio) ? Same : Factor(ratio));

    internal static PageCell OfValue(string label, double value, string unit) =>
        new(label, $"{value.ToString(value < 10 ? "0.0" : "N0", CultureInfo.InvariantCulture)} {unit}");

    /// <summary>The Markdown rows of one benchmark.</summary>
    internal static IEnumerable<string> RowsOf(string benchmark, IEnumerable<Figure> figures) =>
        from cell in figures.Select(figure => figure.Cell).OfType<PageCell>()
        group cell.Text by cell.Label into row
        select $"| {row.Key} | {string.Join(" | ", row)} | `{benchmark}` |";

    private static bool IsNearOne(double ratio) => Math.Round(Math.Abs(ratio - 1), 2) <= Noise;

    private static string Factor(double ratio) =>
        ratio.ToString(ratio < 2 ? "0.00" : "0.0", CultureInfo.InvariantCulture) + "x";
}
