using System.Diagnostics.CodeAnalysis;
using Ccr.Client.Watching;
using Ccr.Protocol.Messages;

namespace Ccr.CcrManager;

/// <summary>What the metrics read of an application. Its node's name changes with its slot.</summary>
internal sealed record ApplicationMetrics(Func<NodeHealth> Recent, Func<string> Node, Func<TransactionJournal> Journal);

/// <summary>The managers and applications of this process that <see cref="ManagerGauges"/> reports.</summary>
[SuppressMessage("ApiDesign", "RS0030", Justification = "The metrics belong to the process, not to one application.")]
internal static class MetricSources
{
    /// <summary>Creating the instruments takes milliseconds, which an application's start must not pay.</summary>
    private const int PublishDelayMs = 1_000;

    private static readonly List<object> s_sources = [];
    private static Timer? s_publisher;

    public static IReadOnlyList<ManagerRuntime> Managers => All<ManagerRuntime>();

    public static IReadOnlyList<ApplicationMetrics> Applications => All<ApplicationMetrics>();

    /// <summary>An application's report includes that of its manager, and has that manager's name.</summary>
    public static NodeHealth[] Collect()
    {
        NodeHealth[] applications = [.. Applications.Select(one => one.Recent())];
        IEnumerable<NodeHealth> others = Managers
            .ExceptBy(applications.Select(report => report.Node), manager => manager.Self.Node.Value)
            .Select(manager => manager.Health.Recent());
        return [.. applications, .. others];
    }

    public static void Add(ManagerRuntime manager) => Register(manager);

    public static void Add(ApplicationMetrics application) => Register(application);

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
