using Ccr.CcrManager;
using Ccr.CcrManager.Health;
using Ccr.Client.Watching;
using Ccr.Monitoring;
using Ccr.Protocol.Messages;
using Ccr.Resources.Databases;
using Microsoft.Extensions.DependencyInjection;

namespace Ccr;

/// <summary>The data that MapCcrConsole shows. None of it is loaded before the first request.</summary>
internal sealed class ApplicationConsole(CcrRuntime runtime) : IConsoleSource
{
    public bool IsApplication => true;

    public string Socket => runtime.Parts.Layout.ManagerSocket;

    public string Directory => runtime.NodeFolder;

    public IEnumerable<Replica> Replicas => runtime.Parts.Manager?.Runner.Store is { } store
        ? store.Seen.Where(slot => slot.Status != SlotStatus.Free).Select(slot => Describe(slot, store))
        : [];

    public TransactionJournal Journal => runtime.Parts.Health.Journal;

    public IEnumerable<PastProblem> EndedProblems => runtime.Health.History.Ended;

    public static IConsoleSite Create(IServiceProvider services) => new ConsoleSite(
        new ApplicationConsole(services.GetRequiredService<CcrRuntime>()), SectionsOf(services),
        services.GetRequiredService<CcrRuntime>().Setup.Time);

    public async Task<NodeHealth> HealthAsync(CancellationToken cancellation) =>
        runtime.NamedAfterManager(await runtime.Health.GetAsync(cancellation).ConfigureAwait(false));

    private static IEnumerable<IConsoleSection> SectionsOf(IServiceProvider services) =>
        services.GetServices<IConsoleSection>()
            .Concat(services.GetRequiredService<CcrRuntime>().Setup.Cluster?.Sections ?? []);

    private Replica Describe(SlotEntry slot, ISlotStore store)
    {
        (HealthLevel level, string state) = store.Heartbeat?.Failure is not null ? (HealthLevel.Unknown, "unknown")
            : slot.Status == SlotStatus.Unfinished ? (HealthLevel.Warning, "waits for recovery")
            : slot.Status == SlotStatus.Overdue ? (HealthLevel.Warning, "no heartbeat")
            : (HealthLevel.Ok, slot.Tag == runtime.Setup.Recovery.SessionTag ? "run by this replica" : "alive");
        ReplicaReport? report = runtime.Parts.Health.ReportOf(slot);
        return new Replica(slot.Node, slot.Tag, level, state, report?.Host, report?.Version);
    }
}
