using System.Diagnostics;
using System.Diagnostics.Metrics;
using Ccr.Client;

namespace Ccr.Sidecar;

/// <summary>The sidecar's own metrics. Each shows a likely mistake in how the program uses it.</summary>
internal static class SidecarMetrics
{
    private static readonly Meter Meter = new(CcrTelemetry.Name, CcrTelemetry.Version);

    private static readonly Histogram<double> TurnWait = Meter.CreateHistogram(
        "ccr.sidecar.turn_wait", "s", "Time that a connection has waited for another one of its transaction.", null,
        CcrTelemetry.Seconds);

    public static Counter<long> RefusedStatements { get; } = Meter.CreateCounter<long>(
        "ccr.sidecar.refused_statements", "{statement}", "Statements and joins that the sidecar has refused.");

    public static Counter<long> UnusedTokens { get; } = Meter.CreateCounter<long>(
        "ccr.sidecar.unused_tokens", "{token}", "Commits of callers, and requests, whose token nobody has used.");

    /// <summary>Prometheus sees a counter's first increase only if it has seen the zero.</summary>
    public static void Publish()
    {
        RefusedStatements.Add(0);
        UnusedTokens.Add(0);
    }

    /// <summary>Measures the wait, unless the turn was free.</summary>
    public static Task<bool> MeasureTurnAsync(Task<bool> turn) => turn.IsCompleted ? turn : MeasureWaitAsync(turn);

    private static async Task<bool> MeasureWaitAsync(Task<bool> turn)
    {
        long began = Stopwatch.GetTimestamp();
        try
        {
            return await turn;
        }
        finally
        {
            TurnWait.Record(Stopwatch.GetElapsedTime(began).TotalSeconds);
        }
    }
}
