using Ccr.CcrManager;
using Ccr.Protocol.Names;
using Etcdserverpb;

namespace Ccr.Clustering;

/// <content>What the slot's manager knows of the other members, and they of it.</content>
internal sealed partial class ClusterSlot
{
    public string Address
    {
        get => Volatile.Read(ref field);
        set
        {
            if (Interlocked.Exchange(ref field, value) != value)
            {
                _store.Heartbeat.CheckAsync();
            }
        }
    } = "";

    public override byte[]? ReadStateOf(NodeName node, string name)
    {
        TxnResponse read = _cluster.Read(Ops.Get(_keys.Slot(node.Value)), Ops.Get(_keys.State(node.Value, name)));
        return SlotRecord.Parse(read.Text(0))?.Origin == Record.Origin
            ? read.Rows(1).FirstOrDefault()?.Value.ToByteArray()
            : null;
    }

    public IReadOnlyList<NodeName> Members() =>
        [.. _cluster.Read(Ops.GetAll(_keys.Slot(""))).Rows(0).Select(row => NodeName.Parse(row.Name()))];

    /// <summary>The owner of a slot from another history of etcd may be the original of this copy.</summary>
    public ClusterPeer? Find(NodeName node)
    {
        if (_store.Heartbeat.LastingFailure is { } failure)
        {
            throw new IOException(failure.Message);
        }

        TxnResponse read = _cluster.Read(Ops.Get(_keys.Slot(node.Value)), Ops.Get(_keys.Lease(node.Value)));
        bool isFree = read.Text(1) == ClusterKeys.Free;
        return SlotRecord.Parse(read.Text(0)) is not { } record ? null
            : record.Origin != Record.Origin ? new ClusterPeer(record.IdentityOf(node.Value), "", "", IsFree: false)
            : new ClusterPeer(record.IdentityOf(node.Value), record.Holder, isFree ? "" : read.Text(1) ?? "", isFree);
    }
}
