namespace Ccr.Artemis;

/// <content>A pack is pinned from the moment that a checkpoint wants it, before any segment refers to it.</content>
internal sealed partial class GroupStore
{
    private readonly HashSet<long> _pinned = [];

    /// <exception cref="StoreFullException">There is no space at all.</exception>
    internal SegmentDraft BeginPack(long bytes) => Segments.Begin(RoomFor(bytes));

    /// <summary>Its blocks stay out of the index, so that no page keeps a whole pack.</summary>
    internal void AddPack(SegmentFile pack)
    {
        lock (_writing)
        {
            Segments.Add(pack, new Dictionary<UInt128, PagePlace>());
            _pinned.Add(pack.Footer.Id);
        }
    }

    /// <summary>False if the pack was removed a moment ago.</summary>
    internal bool TryPin(long pack)
    {
        lock (_writing)
        {
            _pinned.Add(pack);
            return Segments.ById(pack) is not null;
        }
    }

    /// <summary>The segments need not have arrived yet.</summary>
    internal void PinOnly(IEnumerable<long> segments)
    {
        lock (_writing)
        {
            _pinned.Clear();
            _pinned.UnionWith(segments);
        }
    }
}
