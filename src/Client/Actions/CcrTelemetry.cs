using System.Diagnostics;
using System.Diagnostics.Metrics;

namespace Ccr.Client;

/// <summary>Ccr's traces and metrics, which follow OpenTelemetry's conventions.</summary>
internal static class CcrTelemetry
{
    /// <summary>The name of the ActivitySource and of the Meter. Pass it to AddSource and AddMeter.</summary>
    public const string Name = "Ccr";

    internal static readonly string? Version = typeof(CcrTelemetry).Assembly.GetName().Version?.ToString(3);

    private static readonly Meter Meter = new(Name, Version);

    internal static readonly InstrumentAdvice<double> Seconds = new()
    {
        HistogramBucketBoundaries = [0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 5, 10, 60],
    };

    internal static readonly ActivitySource Source = new(Name, Version);

    internal static readonly UpDownCounter<long> Active = Meter.CreateUpDownCounter<long>(
        "ccr.action.active", "{action}", "Atomic actions that have begun and not ended.");

    internal static readonly Histogram<double> ActionDuration = Meter.CreateHistogram(
        "ccr.action.duration", "s", "Time from the beginning of an atomic action to its outcome.", null, Seconds);

    internal static readonly Histogram<double> CommitDuration = Meter.CreateHistogram(
        "ccr.commit.duration", "s", "Time from the request to commit to the outcome.", null, Seconds);

    internal static readonly Counter<long> Damages = Meter.CreateCounter<long>(
        "ccr.action.damages", "{branch}", "Branches that an outcome reported as ended against the decision.");

    internal static bool HasListeners =>
        Source.HasListeners() || Active.Enabled || ActionDuration.Enabled || CommitDuration.Enabled || Damages.Enabled;
}
