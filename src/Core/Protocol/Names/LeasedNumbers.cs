namespace Ccr.Protocol.Names;

/// <summary>
/// Counters of actions whose identifiers are leased to Clients, and those of actions that a manager opens itself, take
/// turns: 65,536 of these, 65,536 of those. So it can be told for ever whether a manager needs to have heard of an
/// action.
/// </summary>
internal static class LeasedNumbers
{
    /// <summary>So many of one kind follow one another.</summary>
    public const int Together = 65_536;

    /// <summary>The counter of the n-th action of its kind, from 0.</summary>
    public static long Counter(long n, bool isLeased)
    {
        (long turn, long rest) = Math.DivRem(n, Together);
        return (((2 * turn) + (isLeased ? 1 : 0)) * Together) + rest;
    }

    /// <summary>
    /// True when the identifier of this action was leased: its Client may never have told the manager of it.
    /// </summary>
    public static bool Have(AtomicActionId action)
    {
        ArgumentNullException.ThrowIfNull(action);
        return action.Suffix.TryGetCounter(out _, out ulong counter) && counter / Together % 2 == 1;
    }
}
