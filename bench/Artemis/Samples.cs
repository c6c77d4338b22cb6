using System.Globalization;

namespace Ccr.Bench.Artemis;

/// <summary>What is told of many measurements.</summary>
internal static class Samples
{
    internal static double Middle(IEnumerable<double> values) => Within(values, 0.5);

    /// <summary>The value that such a share of them stays below.</summary>
    internal static double Within(IEnumerable<double> values, double share)
    {
        double[] sorted = [.. values.Order()];
        return sorted[(int)(sorted.Length * share)];
    }

    internal static string Text(double value) => Math.Round(value, 2).ToString(CultureInfo.InvariantCulture);

    /// <summary>A figure against another one of the same run; with an aim, if the ratio has one.</summary>
    internal static Figure Against(
        string name, double value, string unit, string against, double other, double? most = null)
    {
        double ratio = Math.Round(value / other, 2);
        return new Figure(
            name, Math.Round(value, 2), unit, $"{against}: {Text(other)}", ratio,
            most is { } aim ? $"{Text(aim)} times or less" : null, !(ratio > most));
    }
}
