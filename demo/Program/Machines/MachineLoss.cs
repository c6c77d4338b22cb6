using System.Diagnostics;
using Ccr.Artemis;

namespace Ccr.Demo;

/// <summary>What customers have seen of the loss of a primary.</summary>
/// <param name="Lost">The machine.</param>
/// <param name="Pause">From its last answer to the first one of its backup.</param>
/// <param name="TakeOver">From the loss to that answer, without the silence that the backup waits for.</param>
internal sealed record MachineLoss(string Lost, TimeSpan Pause, TimeSpan TakeOver)
{
    /// <summary>Loses the primary, and waits until its backup answers. The two have changed places then.</summary>
    internal static async Task<MachineLoss> OfPrimaryAsync(Cluster cluster, Customers customers)
    {
        WorldMachine lost = cluster.Primary;
        long lostAt = Stopwatch.GetTimestamp();
        await lost.UnplugAsync().ConfigureAwait(false);
        await lost.PowerOffAsync().ConfigureAwait(false);
        cluster.ChangePlaces();
        int answered = customers.Answered;
        await cluster.UntilAsync(
            () => customers.Answered > answered && Cluster.RoleOf(cluster.Primary) == PairingRole.Alone,
            $"{cluster.Primary.Name} answers").ConfigureAwait(false);
        (TimeSpan pause, long endedAt) = customers.PauseSince(lostAt);
        return new MachineLoss(lost.Name, pause, Stopwatch.GetElapsedTime(lostAt, endedAt) - cluster.Silence);
    }

    /// <summary>Starts the machine that is off again, with its disk, and makes it the backup.</summary>
    internal static async Task RepairAsync(Cluster cluster)
    {
        await cluster.Backup.PowerOnAsync().ConfigureAwait(false);
        await cluster.StartNodeAsync(cluster.Backup).ConfigureAwait(false);
        await cluster.KeepBackupAsync().ConfigureAwait(false);
        await cluster.PairedAsync().ConfigureAwait(false);
    }
}
