using Ccr.Resources.Databases;

namespace Ccr.Messaging;

/// <summary>
/// The number of messages for one call of the sender. It starts small, and grows while calls are fast.
/// </summary>
internal sealed class BatchSize
{
    public const int Initial = 8;

    private const double TargetMsMin = 2_000, TargetMsMax = 20_000, GrowthMax = 4;

    /// <summary>The fixed latency of a call, whatever its size. Smaller batches cannot reduce it.</summary>
    private double _latencyMs = double.MaxValue;

    public int Rows { get; private set; } = Initial;

    public void Succeeded(int rows, TimeSpan took)
    {
        double tookMs = Math.Max(1, took.TotalMilliseconds);
        _latencyMs = rows == 1 ? tookMs : Math.Min(_latencyMs, tookMs);
        double factor = Math.Min(Math.Clamp(3 * _latencyMs, TargetMsMin, TargetMsMax) / tookMs, GrowthMax);
        if (factor < 1 || rows >= Rows)
        {
            Rows = Math.Clamp((int)(rows * factor), 1, OutboxTable.PageRows);
        }
    }

    public void TimedOut() => Rows = 1;
}
