using Ccr.Client;

namespace Ccr.Resources.Xa;

/// <summary>
/// Raises the thread pool's limits above the application's values, and restores them. A value that the application
/// sets meanwhile becomes the new base. The caller serializes all calls.
/// </summary>
internal sealed class ThreadLimits
{
    private static volatile bool s_areFixed;

    private (int Min, int Max) _application;
    private (int Min, int Max) _applied;

    /// <summary>True once the runtime has rejected a change, because its configuration sets the limits.</summary>
    public static bool AreFixed => s_areFixed;

    /// <param name="replacements">Threads to add to the application's minimum, up to its maximum.</param>
    /// <param name="required">Threads without which the pool is deadlocked, regardless of the limits; or 0.</param>
    public void Apply(int replacements, int required)
    {
        ThreadPool.GetMinThreads(out int min, out int minPorts);
        ThreadPool.GetMaxThreads(out int max, out int maxPorts);
        _application = (min == _applied.Min ? _application.Min : min, max == _applied.Max ? _application.Max : max);
        int newMax = Math.Max(Math.Max(_application.Max, _application.Min), required);
        int newMin = Math.Clamp(_application.Min + replacements, required, newMax);

        // The minimum must never exceed the maximum.
        if (newMax > max && (ThreadPool.SetMaxThreads(newMax, maxPorts) || SetFixed(DotNetNames.MaxThreads, newMax)))
        {
            max = newMax;
        }

        newMin = Math.Min(newMin, max);
        if (newMin != min && (ThreadPool.SetMinThreads(newMin, minPorts) || SetFixed(DotNetNames.MinThreads, newMin)))
        {
            min = newMin;
        }

        if (newMax < max && (ThreadPool.SetMaxThreads(newMax, maxPorts) || SetFixed(DotNetNames.MaxThreads, newMax)))
        {
            max = newMax;
        }

        _applied = (min, max);
    }

    /// <summary>No public method changes a limit from runtimeconfig.json or from the environment.</summary>
    private static bool SetFixed(NamedMember limit, int value)
    {
        s_areFixed = true;
        if (RuntimePool.Instance is not { } pool || limit.In(pool.GetType()) is null)
        {
            return false;
        }

        limit.SetValue(pool, (short)value);

        // The pool reads the field again only when it is notified of a blocked thread. A thread that blocks on a
        // driver's socket sends no such notification.
        if (DotNetNames.ThreadUnblocked.InvokerFor(pool) is { } unblocked
            && DotNetNames.ThreadBlocked.InvokerFor(pool)?.Invoke(pool) is true)
        {
            unblocked.Invoke(pool);
        }

        return true;
    }

    private static class RuntimePool
    {
        /// <summary>Null if the runtime has changed, or uses the thread pool of Windows.</summary>
        public static readonly object? Instance =
            AppContext.TryGetSwitch("System.Threading.ThreadPool.UseWindowsThreadPool", out bool isOn) && isOn
                ? null
                : DotNetNames.PoolInstance.StaticValueIn(DotNetNames.PoolInstance.LoadType());
    }
}
