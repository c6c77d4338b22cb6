using Ccr.Client;

namespace Ccr.CcrManager;

/// <summary>Refuses a directory of logs that is deleted with its container, unless the program accepts that.</summary>
internal static class VanishingLog
{
    private const int LookPauseMs = 200;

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
        throw new IOException(
            $"The log in {store.Root} would be {where}. Its loss could split a transaction. Mount a persistent volume "
            + "at that directory (docker run -v NAME:FOLDER; in Kubernetes a StatefulSet's volumeClaimTemplate). If "
            + $"the data may be lost, as in a test, set Ccr:AllowVolatileDirectory=true. {advice}".TrimEnd()
            + (store.Abandoned.FirstOrDefault() is { } slot
                ? $" The log {slot} there may have unfinished transactions, so keep the container until it is "
                    + "recovered. Each start tries that."
                : ""));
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
