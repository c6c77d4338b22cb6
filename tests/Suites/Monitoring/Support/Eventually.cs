using System.Diagnostics;

namespace Ccr.Monitoring.Tests.Support;

/// <summary>Repeats assertions about other processes, slowly enough not to load them.</summary>
internal static class Eventually
{
    public static TimeSpan Limit { get; } = TimeSpan.FromSeconds(120);

    /// <summary>After the limit, the last failure is thrown.</summary>
    public static async Task PassesAsync(Func<Task> assertions)
    {
        Stopwatch watch = Stopwatch.StartNew();
        using PeriodicTimer timer = new(TimeSpan.FromMilliseconds(200));
        while (true)
        {
            try
            {
                await assertions();
                return;
            }
            catch (Exception) when (watch.Elapsed < Limit)
            {
                await timer.WaitForNextTickAsync();
            }
        }
    }
}
