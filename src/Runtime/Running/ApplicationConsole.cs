using Ccr.CcrManager;
using Ccr.Client.Watching;
using Ccr.Monitoring;
using Ccr.Protocol.Messages;
using Ccr.Resources.Databases;
using Microsoft.Extensions.DependencyInjection;

namespace Ccr;

/// <summary>What MapCcrConsole shows. Nothing of it is loaded before the first request.</summary>
internal sealed class ApplicationConsole(CcrRuntime runtime) : IConsoleSource
{
    public bool IsApplication => true;

    public string Socket => runtime.Parts.Layout.ManagerSocket;

    public string Directory => runtime.NodeFolder;

    public IEnumerable<Replica> Replicas => runtime.Parts.Replica?.Heartbeat is { } heartbeat
        ? heartbeat.Seen.Rows.Where(row => row.Status != SlotRow.Free).Select(row => Describe(row, heartbeat))
        : [];

    public static IConsoleSite Create(IServiceProvider services) => new ConsoleSite(
        new ApplicationConsole(services.GetRequiredService<CcrRuntime>()), SectionsOf(services),
        TimeProvider.System);

    public async Task<NodeHealth> HealthAsync(CancellationToken cancellation) =>
        runtime.NamedAfterManager(await runtime.Health.GetAsync(cancellation).ConfigureAwait(false));

    private static IEnumerable<IConsoleSection> SectionsOf(IServiceProvider services) =>
        services.GetServices<IConsoleSection>()
            .Concat(services.GetRequiredService<CcrRuntime>().Setup.Cluster?.Sections ?? []);

    private static Replica Describe(SlotRow row, Heartbeat heartbeat)
    {
        (HealthLevel level, string state) = heartbeat.Failure is not null ? (HealthLevel.Unknown, "unknown")
            : heartbeat.Holds(row.Node) ? (HealthLevel.Ok, "run by this replica")
            : row.Status != SlotRow.Taken ? (HealthLevel.Warning, "waits for recovery")
            : heartbeat.Seen.IsOverdue(row) ? (HealthLevel.Warning, "no heartbeat")
            : (HealthLevel.Ok, "alive");
        return new Replica(row.Node, row.Owner, level, state);
    }
}
