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

    public override byte[]? ReadStateOf(NodeName node, string name) =>
        _cluster.Read(Ops.Get(_keys.State(node.Value, name))).Rows(0).FirstOrDefault()?.Value.ToByteArray();

    public ClusterPeer? Find(NodeName node)
    {
        if (_store.Heartbeat.LastingFailure is { } failure)
        {
            throw new IOException(failure.Message);
        }

        TxnResponse read = _cluster.Read(Ops.Get(_keys.Slot(node.Value)), Ops.Get(_keys.Lease(node.Value)));
        bool isFree = read.Text(1) == ClusterKeys.Free;
        return SlotRecord.Parse(read.Text(0)) is { } record
            ? new ClusterPeer(record.IdentityOf(node.Value), record.Holder, isFree ? "" : read.Text(1) ?? "", isFree)
            : null;
    }
}
