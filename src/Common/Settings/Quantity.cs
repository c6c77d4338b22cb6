using System.Globalization;
using System.Text.RegularExpressions;

namespace Ccr.Client.Settings;

/// <summary>Reads durations and sizes with a unit, for settings and for command-line options.</summary>
internal sealed partial class Quantity
{
    private readonly (string Unit, long Factor)[] _units;

    private Quantity(string unit, string form, params (string Unit, long Factor)[] units) =>
        (Unit, Form, _units) = (unit, form, units);

    public static Quantity Duration { get; } = new(
        "milliseconds", "a time such as 500ms, 2s, 5min or 1h",
        ("ms", 1), ("s", 1_000), ("min", 60_000), ("h", 3_600_000));

    /// <summary>As in PostgreSQL's settings, MB is the same as MiB.</summary>
    public static Quantity Size { get; } = new(
        "bytes", "a size such as 512MiB, 256MB or 4GiB",
        ("B", 1), ("KB", 1L << 10), ("KiB", 1L << 10), ("MB", 1L << 20), ("MiB", 1L << 20),
        ("GB", 1L << 30), ("GiB", 1L << 30), ("TB", 1L << 40), ("TiB", 1L << 40));

    /// <summary>The unit of results.</summary>
    public string Unit { get; }

    /// <summary>Describes the accepted format, for error messages.</summary>
    public string Form { get; }

    /// <summary>
    /// Parses a value in <see cref="Unit"/>. The result is rounded, but a positive value never becomes 0. Returns null
    /// if the text has another format.
    /// </summary>
    /// <param name="text">"5s", "1.5 GiB", "0,5s", "60,000ms", or a TimeSpan: "00:00:15".</param>
    /// <param name="ambiguity">
    /// Set for a text such as "1,500s", whose comma may be a decimal separator. The message shows how to write both
    /// meanings. The result treats the comma as a thousands separator.
    /// </param>
    public double? Read(string text, out string? ambiguity)
    {
        ambiguity = null;
        if (this == Duration && text.AsSpan().Count(':') == 2 // "1:30" could be minutes or hours
            && TimeSpan.TryParseExact(text.Trim(), "c", CultureInfo.InvariantCulture, out TimeSpan time))
        {
            return time < TimeSpan.Zero ? null : Rounded(time.TotalMilliseconds);
        }

        Match match = NumberAndUnit().Match(text);
        string number = match.Groups[1].Value, unit = match.Groups[2].Value;
        long factor = Array.Find(_units, one => one.Unit.Equals(unit, StringComparison.OrdinalIgnoreCase)).Factor;
        bool isGrouped = Thousands().IsMatch(number);
        string plain = number.Replace(",", isGrouped ? "" : ".", StringComparison.Ordinal);
        if (factor == 0 || !double.TryParse(plain, NumberStyles.Float, CultureInfo.InvariantCulture, out double value))
        {
            return null;
        }

        if (isGrouped && factor > 1 && number.Count(c => c is ',' or '.') == 1)
        {
            ambiguity = $"its comma is ambiguous: write {plain}{unit} or {number.Replace(',', '.')}{unit}";
        }

        return Rounded(value * factor);
    }

    private static double Rounded(double value) => value > 0 ? Math.Max(1, Math.Round(value)) : 0;

    [GeneratedRegex(@"^\s*\+?([0-9.,]+(?:[eE][+-]?[0-9]+)?)\s*([A-Za-z]+)\s*$")]
    private static partial Regex NumberAndUnit();

    [GeneratedRegex(@"^[1-9][0-9]{0,2}(,[0-9]{3})+(\.[0-9]*)?$")]
    private static partial Regex Thousands();
}
