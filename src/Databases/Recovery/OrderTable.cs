using System.Collections.Concurrent;
using System.Globalization;
using Ccr.Protocol.Messages;
using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases;

/// <summary>The manager's orders that are not answered yet.</summary>
internal sealed class OrderTable
{
    private readonly ConcurrentDictionary<Branch, PendingOrder> _byBranch = [];
    private long _numbers;

    public int Count => _byBranch.Count;

    public IReadOnlyList<PendingOrder> All => [.. _byBranch.Values.OrderBy(order => order.Number)];

    /// <summary>Orders and scans share this counter. A scan with a higher number began after the order came.</summary>
    public long NextNumber() => Interlocked.Increment(ref _numbers);

    public PendingOrder? Find(Branch branch) => _byBranch.GetValueOrDefault(branch);

    /// <summary>A repeated order changes nothing.</summary>
    public void Add(IManagerLink link, BranchMessage message, string? note)
    {
        PendingOrder order = new(Branch.Of(message), message is Commit, NoteOf(note), link, NextNumber());
        _byBranch.AddOrUpdate(
            order.Branch, order, (_, known) => known.Link == link && known.Commits == order.Commits ? known : order);
    }

    /// <summary>Returns false if the order was answered already, or was replaced.</summary>
    public bool Remove(PendingOrder order) => _byBranch.TryRemove(KeyValuePair.Create(order.Branch, order));

    /// <summary>The session has ended. The manager repeats its orders on the next one.</summary>
    public void Drop(IManagerLink link) => All.Where(order => order.Link == link).ToList().ForEach(one => Remove(one));

    /// <summary>Reads "pid=4711;xid=815", or the first part alone.</summary>
    internal static BranchNote NoteOf(string? text) => BranchNote.TryParse(text, out BranchNote whole) ? whole
        : text is ['p', 'i', 'd', '=', .. string number]
            && int.TryParse(number, CultureInfo.InvariantCulture, out int pid) ? new BranchNote(pid, 0)
        : default;
}
