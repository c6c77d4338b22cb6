using System.Diagnostics.CodeAnalysis;
using System.Reflection;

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
    /// <param name="required">Threads without which the pool is deadlocked, whatever the limits say; or 0.</param>
    public void Apply(int replacements, int required)
    {
        ThreadPool.GetMinThreads(out int min, out int minPorts);
        ThreadPool.GetMaxThreads(out int max, out int maxPorts);
        _application = (min == _applied.Min ? _application.Min : min, max == _applied.Max ? _application.Max : max);
        int newMax = Math.Max(Math.Max(_application.Max, _application.Min), required);
        int newMin = Math.Clamp(_application.Min + replacements, required, newMax);

        // The minimum must never exceed the maximum.
        if (newMax > max && (ThreadPool.SetMaxThreads(newMax, maxPorts) || SetFixed("_maxThreads", newMax)))
        {
            max = newMax;
        }

        newMin = Math.Min(newMin, max);
        if (newMin != min && (ThreadPool.SetMinThreads(newMin, minPorts) || SetFixed("_minThreads", newMin)))
        {
            min = newMin;
        }

        if (newMax < max && (ThreadPool.SetMaxThreads(newMax, maxPorts) || SetFixed("_maxThreads", newMax)))
        {
            max = newMax;
        }

        _applied = (min, max);
    }

    /// <summary>No public method changes a limit from runtimeconfig.json or from the environment.</summary>
    [UnconditionalSuppressMessage("Trimming", "IL2075", Justification = "A missing member turns this off.")]
    private static bool SetFixed(string name, int value)
    {
        s_areFixed = true;
        if (RuntimePool.Instance?.GetType().GetField(name, BindingFlags.Instance | BindingFlags.NonPublic)
            is not { } limit || limit.FieldType != typeof(short))
        {
            return false;
        }

        limit.SetValue(RuntimePool.Instance, (short)value);

        // The pool reads the field again only when it hears of a blocked thread. A driver's socket tells it nothing.
        const BindingFlags Method = BindingFlags.Instance | BindingFlags.Public;
        Type pool = RuntimePool.Instance.GetType();
        if (pool.GetMethod("NotifyThreadUnblocked", Method, []) is { } unblocked
            && pool.GetMethod("NotifyThreadBlocked", Method, [])?.Invoke(RuntimePool.Instance, null) is true)
        {
            unblocked.Invoke(RuntimePool.Instance, null);
        }

        return true;
    }

    private static class RuntimePool
    {
        /// <summary>Null if the runtime has changed, or uses the thread pool of Windows.</summary>
        public static readonly object? Instance =
            AppContext.TryGetSwitch("System.Threading.ThreadPool.UseWindowsThreadPool", out bool isOn) && isOn
                ? null
                : Type.GetType("System.Threading.PortableThreadPool")?.GetField("ThreadPoolInstance")?.GetValue(null);
    }
}
