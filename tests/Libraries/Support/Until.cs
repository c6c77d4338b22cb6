using System.Diagnostics;

namespace Ccr.TestSupport;

/// <summary>
/// Waits for a condition that has no event of its own, by asking every few milliseconds. A costly condition, such as a
/// query on a new connection, is asked less often as the wait goes on. That adds at most a tenth to the wait.
/// </summary>
public static class Until
{
    private const int PausePerCost = 20, WaitPerPause = 10;
    private static readonly TimeSpan s_poll = TimeSpan.FromMilliseconds(5);
    private static readonly TimeSpan s_longestPause = TimeSpan.FromMilliseconds(150);

    /// <summary>Returns when it is true; throws after the limit.</summary>
    public static Task TrueAsync(Func<bool> condition, string what, int limitMs = 30_000) =>
        TrueAsync(() => Task.FromResult(condition()), what, limitMs);

    /// <summary>Returns when it is true; throws after the limit.</summary>
    public static Task TrueAsync(Func<Task<bool>> condition, string what, int limitMs = 30_000) =>
        TrueAsync(condition, () => what, TimeSpan.FromMilliseconds(limitMs));

    /// <summary>The same, with a description that is made when the limit has passed.</summary>
    public static Task TrueAsync(
        Func<Task<bool>> condition, Func<string> what, TimeSpan limit, CancellationToken cancellation = default) =>
        PollAsync(condition, what, limit, s_longestPause, cancellation);

    /// <summary>Asks at the full rate whatever that costs, for a wait whose duration is a result.</summary>
    public static Task PromptlyAsync(Func<Task<bool>> condition, string what, int limitMs) =>
        PollAsync(condition, () => what, TimeSpan.FromMilliseconds(limitMs), s_poll, CancellationToken.None);

    private static async Task PollAsync(
        Func<Task<bool>> condition, Func<string> what, TimeSpan limit, TimeSpan longestPause,
        CancellationToken cancellation)
    {
        Stopwatch watch = Stopwatch.StartNew();
        for (TimeSpan asked = TimeSpan.Zero; !await condition(); asked = watch.Elapsed)
        {
            if (watch.Elapsed > limit)
            {
                throw new TimeoutException($"Not within {limit.TotalSeconds} s: {what()}");
            }

            // The fastest check shows the cost. The others may have waited for a processor.
            longestPause = Min(longestPause, (watch.Elapsed - asked) * PausePerCost);
            TimeSpan pause = Min(longestPause, watch.Elapsed / WaitPerPause);
            await Task.Delay(pause > s_poll ? pause : s_poll, cancellation);
        }
    }

    private static TimeSpan Min(TimeSpan one, TimeSpan other) => one < other ? one : other;
}
