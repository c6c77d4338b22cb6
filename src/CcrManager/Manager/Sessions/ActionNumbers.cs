using Ccr.Protocol.Names;

namespace Ccr.CcrManager.Sessions;

/// <summary>
/// Names the actions that are opened here: epoch and counter, so that no name is ever given twice (DESIGN, Identity).
/// </summary>
internal sealed class ActionNumbers(ManagerIdentity self)
{
    private readonly AeTitle _owner = AeTitle.Of(self.Node);
    private readonly Lock _lock = new();
    private long _opened;
    private long _leased;

    /// <summary>The next action's identifier.</summary>
    public AtomicActionId Next()
    {
        long counter = LeasedNumbers.Counter(Interlocked.Increment(ref _opened), isLeased: false);
        return new AtomicActionId(_owner, Suffix.OfCounter(self.Epoch, (ulong)counter));
    }

    /// <summary>The first counter of a block that is given to nobody else.</summary>
    public long NextBlock(int count)
    {
        lock (_lock)
        {
            long left = LeasedNumbers.Together - (_leased % LeasedNumbers.Together);
            long first = left >= count ? _leased : _leased + left;
            _leased = first + count;
            return LeasedNumbers.Counter(first, isLeased: true);
        }
    }

    /// <summary>True when this is an identifier of this epoch that was not given yet.</summary>
    public bool NeverGave(AtomicActionId action)
    {
        if (!action.Owner.Equals(_owner) || !action.Suffix.TryGetCounter(out uint epoch, out ulong counter)
            || epoch != self.Epoch)
        {
            return false;
        }

        (ulong turn, ulong rest) = Math.DivRem(counter, (ulong)LeasedNumbers.Together);
        ulong number = (turn / 2 * (ulong)LeasedNumbers.Together) + rest;
        return LeasedNumbers.Have(action)
            ? number >= (ulong)Volatile.Read(ref _leased)
            : number > (ulong)Volatile.Read(ref _opened);
    }

    /// <summary>The epoch of all of them.</summary>
    public uint Epoch => self.Epoch;
}
