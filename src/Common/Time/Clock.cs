namespace Ccr.Client;

/// <summary>Reads a <see cref="TimeProvider"/> in milliseconds.</summary>
internal static class Clock
{
    /// <summary>Monotonic milliseconds. Only the difference of two values from one provider has a meaning.</summary>
    public static long NowMs(this TimeProvider time) => time.GetTimestamp() / (time.TimestampFrequency / 1_000);

    public static Task DelayAsync(this TimeProvider time, long milliseconds, CancellationToken cancel) =>
        Task.Delay(TimeSpan.FromMilliseconds(milliseconds), time, cancel);
}
