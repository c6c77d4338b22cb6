using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases;

/// <content>A branch that is missing after a failover.</content>
internal sealed partial class RecoveryWorker
{
    /// <summary>About 25 s, in which the store's heartbeat reaches the new server.</summary>
    private const int FailoverDeferralsMax = 30;

    /// <summary>Null where nothing is known about failovers.</summary>
    public IDatabaseSlot? Slot { get; set; }

    /// <summary>Its transaction ID is valid on a new timeline if the failover has lost nothing.</summary>
    private async Task<TransactionFate> ResolveDoubtAsync(PendingOrder order, CancellationToken stop)
    {
        (long timeline, bool mayChange) =
            Slot?.FollowFailovers(parts.Registry, name, order.Note.Timeline) ?? (order.Note.Timeline, false);
        TransactionFate fate = timeline == order.Note.Timeline
            ? TransactionFate.Doubtful
            : (await database.FatesAsync([order.Note with { Timeline = (int)timeline }], stop)
                .ConfigureAwait(false))[0];
        return fate == TransactionFate.Doubtful && mayChange && order.Deferrals < FailoverDeferralsMax
            ? TransactionFate.InProgress
            : fate;
    }
}
