namespace Ccr.CcrManager;

/// <summary>Takes the slot for a process's own transactions, in any store.</summary>
internal static class SlotClaim
{
    private const int ReplicasMax = 999, AttemptsInOrder = 3, Spread = 8;

    public static IEnumerable<string> ReplicaNames(string application) =>
        Enumerable.Range(1, ReplicasMax).Select(number => $"{application}-r{number}");

    /// <summary>Unfinished slots come first, so a program that keeps crashing does not add a slot each time.</summary>
    /// <param name="store">The store.</param>
    /// <param name="unusable">Slots whose log could not be opened.</param>
    /// <param name="random">Spreads out processes that start together, and keep losing to each other.</param>
    /// <param name="cancel">Ends the wait.</param>
    /// <exception cref="IOException">There is no slot, or the store cannot be written.</exception>
    public static async Task<ISlot> ClaimAsync(
        this ISlotStore store, IEnumerable<string> unusable, Random random, CancellationToken cancel)
    {
        // Each slot gets two attempts: the first one may only mark it as an old copy, and the second renews it.
        HashSet<string> tried = [], skipped = [.. unusable];
        while (true)
        {
            Dictionary<string, SlotStatus> slots = await store.ListAsync(cancel).ConfigureAwait(false);
            SlotStatus StatusOf(string node) => slots.GetValueOrDefault(node, SlotStatus.Missing);
            string[] best = [];
            for (SlotStatus status = default; best.Length == 0 && status <= SlotStatus.Missing; status++)
            {
                best = [.. store.Names.Where(one => StatusOf(one) == status && !skipped.Contains(one)).Take(Spread)];
            }

            bool isContended = tried.Count(one => StatusOf(one) == SlotStatus.Taken) >= AttemptsInOrder;
            string node = best.Length > 0
                ? best[isContended ? random.Next(best.Length) : 0]
                : throw new IOException(store.Info.Exhausted);
            if (await store.TryTakeAsync(node, isOwn: true, cancel).ConfigureAwait(false) is { } slot)
            {
                return slot;
            }

            _ = tried.Add(node) || skipped.Add(node);
        }
    }
}
