using System.Globalization;
using Ccr.CcrManager;
using Etcdserverpb;
using Mvccpb;

namespace Ccr.Clustering;

/// <summary>A slot as it was when its old owner could write no more.</summary>
internal sealed record TakenSlot(
    string Node,
    SlotRecord Record,
    SlotHead Head,
    long Lease,
    Dictionary<string, byte[]> State,
    IEnumerable<byte[]> Batches);

/// <summary>Changes the owner of a slot, and reads its log in the same transaction.</summary>
internal static class SlotFence
{
    /// <summary>Null when the slot has changed since it was read. After a lost reply the new lease expires.</summary>
    /// <param name="cluster">The cluster.</param>
    /// <param name="view">The slot.</param>
    /// <param name="next">Its record with the new holder, still in the old epoch.</param>
    /// <param name="reason">For the list of takeovers.</param>
    /// <param name="isDeputy">One node takes the name of another one.</param>
    public static TakenSlot? TryTake(
        ClusterConnection cluster, SlotView view, SlotRecord next, string reason, bool isDeputy)
    {
        (ClusterKeys keys, string node) = (cluster.Keys, view.Node);
        SlotHead head = new(
            Records.NewId(),
            view.Record is null ? 0 : SlotHead.Parse(view.Head)?.Position
                ?? throw new IOException($"The value {keys.Head(node)} in etcd is damaged."),
            0);
        TakeoverRecord takeover = new(
            next.Epoch + 1, next.Holder, cluster.Time.GetUtcNow(), reason, view.Head ?? "",
            view.Record is { Released: null } old ? old.Tag : "");
        next = next with
        {
            Epoch = takeover.Epoch,
            Released = null,
            Takeovers = [.. next.Takeovers.TakeLast(SharedSlot.TakeoversKept - 1), takeover],
        };
        long lease = cluster.Etcd.Grant(cluster.LeaseSeconds);
        TxnResponse response = cluster.Txn(
            [Ops.Is(keys.Head(node), view.Head), Ops.Is(keys.Slot(node), view.Text),
                Ops.Is(keys.Lease(node), view.Lease)],
            [
                Ops.Delete(keys.Batch(node, head.Position + 1), Ops.EndOf(keys.Log(node))), // an unfinished batch
                Ops.GetAll(keys.Log(node)),
                Ops.Put(keys.Head(node), head.ToString()),
                Ops.Put(keys.Slot(node), next.ToString()),
                Ops.Put(keys.Lease(node), "", lease),
                isDeputy ? Ops.Put(keys.Lost(node), next.Holder) : Ops.Delete(keys.Lost(node)),
            ]);
        return response.Succeeded && cluster.Verify() == next.Origin
            ? new TakenSlot(node, next, head, lease, view.State, BatchesOf(response.Rows(1), head.Position))
            : null;
    }

    /// <exception cref="InvalidDataException">The last batch is missing. The log finds other gaps.</exception>
    public static IEnumerable<byte[]> BatchesOf(IList<KeyValue> parts, long position)
    {
        long last = 0;
        foreach (IGrouping<long, KeyValue> batch in parts.GroupBy(PositionOf).Where(one => one.Key <= position))
        {
            last = batch.Key;
            yield return [.. batch.SelectMany(part => part.Value)];
        }

        if (last != position)
        {
            throw new InvalidDataException($"its batch {position} is missing");
        }
    }

    private static long PositionOf(KeyValue part) =>
        long.TryParse(part.Name().Split('.')[0], NumberStyles.HexNumber, null, out long position) ? position
            : throw new InvalidDataException("it has a key that is no batch");
}
