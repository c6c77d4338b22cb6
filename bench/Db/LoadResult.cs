using System.Globalization;

namespace Ccr.Bench.Db;

/// <summary>What one run of a load measured.</summary>
/// <param name="PerSecond">Transactions a second.</param>
/// <param name="MedianMs">Half of them took no longer.</param>
/// <param name="P99Ms">99 of 100 took no longer.</param>
internal sealed record LoadResult(double PerSecond, double MedianMs, double P99Ms)
{
    /// <summary>Forced records of the manager, and flushes of its device, for an action.</summary>
    internal (double Records, double Flushes) Forced { get; init; }

    /// <summary>Where this is the middle of several runs: transactions a second of each.</summary>
    internal IReadOnlyList<double> Rates { get; init; } = [];

    /// <summary>Of several runs the middle of each value.</summary>
    internal static LoadResult Middle(IReadOnlyList<LoadResult> runs) => new(
        Middle(runs.Select(r => r.PerSecond)), Middle(runs.Select(r => r.MedianMs)), Middle(runs.Select(r => r.P99Ms)))
    {
        Forced = (Middle(runs.Select(r => r.Forced.Records)), Middle(runs.Select(r => r.Forced.Flushes))),
        Rates = [.. runs.Select(r => r.PerSecond)],
    };

    internal static double Middle(IEnumerable<double> values)
    {
        double[] sorted = [.. values.Order()];
        return (sorted[(sorted.Length - 1) / 2] + sorted[sorted.Length / 2]) / 2;
    }

    /// <summary>As a line between two processes.</summary>
    internal string ToLine() => string.Create(
        CultureInfo.InvariantCulture, $"{PerSecond:R} {MedianMs:R} {P99Ms:R} {Forced.Records:R} {Forced.Flushes:R}");

    /// <summary>Reads what <see cref="ToLine"/> wrote.</summary>
    internal static LoadResult OfLine(string line)
    {
        double[] values = [.. line.Split(' ').Select(word => double.Parse(word, CultureInfo.InvariantCulture))];
        return new LoadResult(values[0], values[1], values[2]) { Forced = (values[3], values[4]) };
    }
}
