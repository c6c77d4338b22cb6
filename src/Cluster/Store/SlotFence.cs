using System.Globalization;
using Ccr.CcrManager;
using Ccr.Resources.Databases;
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

/// <summary>The steps of a takeover in etcd. One transaction changes the owner, and reads the log.</summary>
/// <param name="store">The store.</param>
/// <param name="view">The slot.</param>
/// <param name="next">Its record with the new holder, still in the old epoch.</param>
/// <param name="reason">For the list of takeovers.</param>
/// <param name="isOwn">It is for new transactions.</param>
internal sealed class SlotFence(ClusterStore store, SlotView view, SlotRecord next, string reason, bool isOwn)
    : SlotTakeover<ClusterSlot>(store.Takeovers)
{
    private TakenSlot _taken = null!;

    protected override IEnumerable<string> EarlierOwners =>
        view.Lease == ClusterKeys.Free ? [] : next.Takeovers.Select(one => one.Tag);

    /// <summary>After a lost reply the new lease expires.</summary>
    protected override bool TryFence()
    {
        (ClusterConnection cluster, bool isDeputy) = (store.Cluster, !isOwn && !store.Member.IsReplica);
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
        long lease = 0;
        TxnResponse response = cluster.WithLease(ref lease, granted => cluster.Txn(
            [Ops.Is(keys.Head(node), view.Head), Ops.Is(keys.Slot(node), view.Text),
                Ops.Is(keys.Lease(node), view.Lease)],
            [
                Ops.Delete(keys.Batch(node, head.Position + 1), Ops.EndOf(keys.Log(node))), // an unfinished batch
                Ops.GetAll(keys.Log(node)),
                Ops.Put(keys.Head(node), head.ToString()),
                Ops.Put(keys.Slot(node), next.ToString()),
                Ops.Put(keys.Lease(node), "", granted),
                isDeputy ? Ops.Put(keys.Lost(node), next.Holder) : Ops.Delete(keys.Lost(node)),
            ]));
        _taken = new(node, next, head, lease, view.State,
            response.Succeeded ? BatchesOf(response.Rows(1), head.Position) : []);
        return response.Succeeded;
    }

    protected override bool TryReadLog() => store.Cluster.Verify() == next.Origin;

    protected override ClusterSlot Open() => store.Hold(new ClusterSlot(store, _taken, isOwn));

    protected override void MarkDamaged(string why) =>
        throw store.Damaged(next, new(SlotObjectionKind.Damaged, view.Node, why));

    protected override IOException NotWritten(string why) => new EtcdException(EtcdError.Unreachable, why);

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
