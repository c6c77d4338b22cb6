using Ccr.CcrManager;

namespace Ccr.Resources.Databases;

/// <summary>
/// Takes one slot, in any shared store. It fences the old owner, and only then trusts what it reads of the log. A store
/// supplies the steps, which throw <see cref="IOException"/> when the store does not respond.
/// </summary>
/// <param name="watch">Null for a process whose transactions run in other programs.</param>
internal abstract class SlotTakeover<TSlot>(TakeoverWatch? watch)
    where TSlot : SharedSlot
{
    /// <summary>The tags of earlier owners that may still have open transactions.</summary>
    protected abstract IEnumerable<string> EarlierOwners { get; }

    /// <summary>
    /// Takes the slot. Returns null if the slot has changed since it was read, or its log is damaged.
    /// </summary>
    public TSlot? TryTake(bool isOwn, CancellationToken cancel)
    {
        if (!TryFence() || TryOpen() is not { } slot)
        {
            return null;
        }

        using CancellationTokenRegistration closing = cancel.Register(slot.BeginClose);
        if (!slot.TryWriteSnapshot())
        {
            slot.Dispose();
            throw NotWritten(slot.Failure);
        }

        (isOwn ? watch : null)?.Claimed();
        return slot;
    }

    /// <summary>Replaces the owner, unless the slot has changed since it was read.</summary>
    protected abstract bool TryFence();

    /// <summary>False when a failover or another takeover came in between, so the log may not be the slot's.</summary>
    protected abstract bool TryReadLog();

    /// <summary>Opens the log, and starts the slot's heartbeat.</summary>
    /// <exception cref="InvalidDataException">The log is damaged.</exception>
    protected abstract TSlot Open();

    protected abstract void MarkDamaged(string why);

    protected virtual IOException NotWritten(string why) => new(why);

    private TSlot? TryOpen()
    {
        try
        {
            return TryReadLog() ? Open() : null;
        }
        catch (InvalidDataException e)
        {
            MarkDamaged(e.Message);
            return null;
        }
        finally
        {
            watch?.EndSessions(EarlierOwners);
        }
    }
}
