using Ccr.Protocol;
using Ccr.Protocol.Messages;

namespace Ccr.Resources.Xa;

/// <summary>
/// A statement's wait for a lock or for a full pool, in the search for cycles across services (ADR 0029). Each wait
/// starts a chain, and extends the chains of the transactions that it waits for. Its own chain comes back only in a
/// cycle.
/// </summary>
/// <param name="id">Identifies the wait in the steps of all processes.</param>
/// <param name="isPool">True if the wait is for a pool.</param>
internal sealed class ChainedWait(long id, bool isPool)
{
    private WaitChain[] _passing = [];
    private WaitChain? _suspected;
    private int _lap;

    public long Id => id;

    /// <summary>The wait's own chain, while that chain shows a deadlock.</summary>
    public WaitChain? Cycle { get; private set; }

    /// <summary>The error for the transaction at the origin of a cycle of locks.</summary>
    public static string Describe(WaitChain cycle)
    {
        WaitStep[] members = [cycle.Steps[0], .. cycle.Steps.Skip(1).Reverse()];
        return "Deadlock across services: " + string.Join("; ", members.Select((member, i) =>
            $"{member.Transaction} waits in {member.Place} for {members[(i + 1) % members.Length].Transaction}"))
            + $". {members[0].Transaction} is the victim, and is rolled back. Retry it, as RunAsync does, or lock rows "
            + "and call services in the same order everywhere.";
    }

    /// <summary>One chain for each origin, up to the limit. The order of the input does not matter.</summary>
    public static WaitChain[] Select(IEnumerable<WaitChain> chains) =>
    [
        .. chains.OrderByDescending(chain => chain.Lap).ThenBy(chain => chain.Steps.Count)
            .ThenByDescending(chain => chain.Began).ThenBy(chain => chain.Steps[0].Wait)
            .ThenBy(chain => chain.Steps[0].Transaction, StringComparer.Ordinal)
            .ThenBy(chain => chain.Steps.Aggregate(0L, static (all, step) => all ^ step.Wait))
            .DistinctBy(chain => chain.Steps[0].Wait).Take(Limits.WaitChainsMax),
    ];

    /// <summary>Processes the result of one round.</summary>
    /// <param name="ofHolders">
    /// The chains of the transactions that this wait is for. They date from before the wait was read.
    /// </param>
    public void Observe(IEnumerable<WaitChain> ofHolders)
    {
        ILookup<bool, WaitChain> isOwn = ofHolders.ToLookup(chain => chain.Steps[0].Wait == id);
        WaitChain? returned = Select(isOwn[true]).FirstOrDefault();

        // An extra connection ends a cycle through a pool, so a pool's wait passes on no chain of a lock. A likely
        // victim does not pass them on either, because its rollback also ends the other cycles through it.
        bool passesLocks = !isPool && returned is null;
        _passing = Select(isOwn[false].Where(chain => (chain.IsOfPool || passesLocks)
            && chain.Steps.Count < Limits.WaitStepsMax && chain.Steps.All(step => step.Wait != id)));
        Cycle = returned is not null && (isPool || IsConfirmedBy(returned)) ? returned : null;
    }

    /// <summary>The chains that end with this wait of a transaction.</summary>
    public IEnumerable<WaitChain> ChainsOf(string transaction, string place)
    {
        WaitStep step = new(Clip(transaction), Clip(place), id);
        return _passing.Select(chain => chain with { Steps = [.. chain.Steps, step] })
            .Prepend(new WaitChain([step], isPool, Began: 0, _lap));
    }

    /// <summary>Truncates a name to the length that a step allows.</summary>
    public static string Clip(string name) => name[..Math.Min(name.Length, Limits.WaitNameCharactersMax)];

    /// <summary>
    /// The steps of one lap were read at different times. If the next lap has the same steps, all those waits existed
    /// at the moment between the two.
    /// </summary>
    private bool IsConfirmedBy(WaitChain returned)
    {
        if (returned.Lap != _lap)
        {
            return false;
        }

        if (_suspected?.Steps.SequenceEqual(returned.Steps) == true)
        {
            return true;
        }

        (_suspected, _lap) = (returned, _lap + 1);
        return false;
    }
}
