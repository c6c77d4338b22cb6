using Ccr.AtomicActionLog;
using Ccr.Client;

namespace Ccr.CcrManager;

/// <summary>Refuses a directory of logs that is deleted with its container, unless the program accepts that.</summary>
internal static class VanishingLog
{
    private const int LookPauseMs = 200;

    private static readonly TimeSpan NodeRecoveryTimeout = TimeSpan.FromSeconds(20);

    /// <summary>Call it before a slot is claimed. It first recovers the logs that earlier runs have left.</summary>
    /// <param name="store">The directory.</param>
    /// <param name="plan">How managers run there.</param>
    /// <param name="recoveryTimeoutMs">How long that recovery may take.</param>
    /// <param name="advice">A sentence on how to do without a directory, or an empty text.</param>
    /// <param name="cancel">Ends the recovery.</param>
    /// <exception cref="IOException">The directory vanishes with the container.</exception>
    public static async Task RefuseAsync(
        DirectoryStore store, SlotPlan plan, int recoveryTimeoutMs, string advice, CancellationToken cancel)
    {
        if (ContainerStorage.WhereVanishing(store.Root) is not { } where || plan.AllowsVolatileDirectory())
        {
            return;
        }

        await RecoverAsync(plan.AdoptionOf(store, static () => true), plan.Time, recoveryTimeoutMs, cancel)
            .ConfigureAwait(false);
        throw new IOException($"{TextOf(store.Root, where, "Ccr:AllowVolatileDirectory=true")} {advice}".TrimEnd()
            + (store.Abandoned.FirstOrDefault() is { } slot ? KeepAdvice(slot) : ""));
    }

    /// <summary>The same for a node's log in its directory. Call it before the node's manager starts.</summary>
    /// <exception cref="IOException">The directory vanishes with the container.</exception>
    public static async Task RefuseAsync(ManagerStart start, CancellationToken cancel)
    {
        string directory = new NodeLayout(start.Options.Data).LogDirectory;
        if (start.Options is { AllowVolatileDirectory: true } or { IsContained: true }
            || ContainerStorage.WhereVanishing(directory) is not { } where)
        {
            return;
        }

        bool isFinished = !LogInspector.HasBegun(directory) || await RecoverAsync(start, cancel).ConfigureAwait(false);
        throw new IOException(TextOfNode(directory, where) + (isFinished ? "" : KeepAdvice(start.Options.Node)));
    }

    public static string TextOfNode(string directory, string where) =>
        TextOf(directory, where, "the manager's AllowVolatileDirectory=true (for ccr-node, with --config)");

    private static string TextOf(string directory, string where, string setting) =>
        $"The log in {directory} would be {where}. Its loss could split a transaction. Mount a persistent volume at "
        + "that directory (docker run -v NAME:FOLDER; in Kubernetes a StatefulSet's volumeClaimTemplate). If the data "
        + $"may be lost, as in a test, set {setting}.";

    private static string KeepAdvice(string log) => $" The log {log} there may have unfinished transactions, so keep "
        + "the container until it is recovered. Each start tries that.";

    /// <summary>Runs a node's manager until nothing is unfinished. Returns false if that takes too long.</summary>
    private static async Task<bool> RecoverAsync(ManagerStart start, CancellationToken cancel)
    {
        HostedManager manager = await HostedManager.StartAsync(start, cancel).ConfigureAwait(false);
        await using (manager.ConfigureAwait(false))
        {
            using Deadline timeout = new(NodeRecoveryTimeout, start.Time, cancel);
            bool isFinished = false;
            while (!isFinished && !timeout.Token.IsCancellationRequested)
            {
                await start.Time.DelayAsync(LookPauseMs, cancel).ConfigureAwait(false);
                isFinished = manager.IsSettled && await manager.Runtime.UnfinishedAsync().ConfigureAwait(false) == 0;
            }

            await manager.StopAsync(timeout.Token).ConfigureAwait(false);
            return isFinished;
        }
    }

    private static async Task RecoverAsync(
        Adoption adoption, TimeProvider time, int timeoutMs, CancellationToken cancel)
    {
        await using (adoption.ConfigureAwait(false))
        {
            using Deadline timeout = new(TimeSpan.FromMilliseconds(timeoutMs), time, cancel);
            await adoption.LookAsync().ConfigureAwait(false);
            while (adoption.Adopted.Count > 0 && !timeout.Token.IsCancellationRequested)
            {
                await time.DelayAsync(LookPauseMs, cancel).ConfigureAwait(false);
                await adoption.LookAsync().ConfigureAwait(false);
            }

            await adoption.StopAsync(timeout.Token).ConfigureAwait(false);
        }
    }
}
