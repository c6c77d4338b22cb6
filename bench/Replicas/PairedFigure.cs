using System.Globalization;
using Ccr.Bench.Db;

namespace Ccr.Bench.Replicas;

/// <summary>Turns that were measured next to each other. The median of their ratios counts.</summary>
internal sealed class PairedFigure(string name, string unit, string baseline)
{
    private readonly List<(double Value, double Baseline)> _pairs = [];

    /// <summary>Measures one more pair. The two take turns in going first.</summary>
    internal async Task AddAsync(Func<Task<double>> measure, Func<Task<double>> measureBaseline)
    {
        double? first = _pairs.Count % 2 == 0 ? await measureBaseline() : null;
        Add(await measure(), first ?? await measureBaseline());
    }

    internal void Add(double value, double baselineValue) => _pairs.Add((value, baselineValue));

    internal Figure AtLeast(double target) => Of($"{DbFigures.Text(target)} or more", ratio => ratio >= target);

    internal Figure AtMost(double target) => Of($"{DbFigures.Text(target)} or less", ratio => ratio <= target);

    internal Figure WithoutTarget() => Of(null, _ => true);

    private Figure Of(string? target, Func<double, bool> holds)
    {
        double[] ratios = [.. _pairs.Select(pair => pair.Value / pair.Baseline).Order()];
        double median = Math.Round(LoadResult.Middle(ratios), 2);
        (double low, double high) = (ratios[ratios.Length / 4], ratios[^(1 + (ratios.Length / 4))]);
        string against = string.Create(
            CultureInfo.InvariantCulture,
            $"{baseline}: {LoadResult.Middle(_pairs.Select(pair => pair.Baseline)):F0}; half of {ratios.Length} pairs: "
            + $"{low:F2} to {high:F2}");
        return new Figure(
            name, Math.Round(LoadResult.Middle(_pairs.Select(pair => pair.Value))), unit, against, median, target,
            holds(median))
        {
            MiddleHalf = (low, high),
        };
    }
}
