using Ccr.CcrManager.Health;

namespace Ccr.CcrManager;

/// <summary>The managers and applications of this process that <see cref="ManagerGauges"/> reports.</summary>
internal static class MetricSources
{
    /// <summary>Creating the instruments takes milliseconds, which an application's start must not pay.</summary>
    private const int PublishDelayMs = 1_000;

    private static readonly List<object> s_sources = [];
    private static Timer? s_publisher;

    public static IReadOnlyList<ManagerRuntime> Managers => All<ManagerRuntime>();

    /// <summary>An application comes first, because its report includes that of its manager.</summary>
    public static IEnumerable<HealthMonitor> Monitors =>
        All<HealthMonitor>().Concat(Managers.Select(manager => manager.Health));

    public static void Add(ManagerRuntime manager) => Register(manager);

    public static void Add(HealthMonitor application) => Register(application);

    public static void Remove(object source)
    {
        lock (s_sources)
        {
            s_sources.Remove(source);
        }
    }

    private static void Register(object source)
    {
        lock (s_sources)
        {
            s_sources.Add(source);
            using (ExecutionContext.SuppressFlow())
            {
                s_publisher ??= new Timer(
                    static _ => Task.Run(ManagerGauges.Publish), null, PublishDelayMs, Timeout.Infinite);
            }
        }
    }

    private static T[] All<T>()
    {
        lock (s_sources)
        {
            return [.. s_sources.OfType<T>()];
        }
    }
}
