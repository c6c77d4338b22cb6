using Ccr.AtomicActions.Contract;
using Ccr.CcrManager;
using Ccr.Protocol.Messages;
using Etcdserverpb;

namespace Ccr.Clustering;

/// <summary>An operator's decisions about a slot.</summary>
internal static class ClusterAdmin
{
    /// <summary>The lost part of a store's history may have had starts, whose epochs must not be used again.</summary>
    public const uint EpochsSkipped = 10_000;

    /// <summary>Trusts the log in an old copy of etcd. False when it is trusted already.</summary>
    public static bool Accept(ClusterConnection cluster, string node)
    {
        string origin = cluster.Verify();
        SlotView view = Require(cluster, node);
        if (view.Record!.Origin == origin)
        {
            return false;
        }

        if (view.HasOwner)
        {
            throw new IOException($"{node} has a lease, and may be writing its log again. Try again in a few seconds.");
        }

        SlotRecord accepted = view.Record with
        {
            Origin = origin,
            Epoch = view.Record.Epoch + EpochsSkipped,
            Released = "an operator has accepted its restored log",
        };
        Change(
            cluster, view, Ops.Put(cluster.Keys.Slot(node), accepted.ToString()), Ops.Delete(cluster.Keys.Lease(node)));
        return true;
    }

    /// <summary>The unfinished transactions in a slot's log.</summary>
    /// <exception cref="InvalidDataException">The log is damaged.</exception>
    public static int Unfinished(ClusterConnection cluster, SlotView view)
    {
        TxnResponse read = cluster.Read(Ops.Get(cluster.Keys.Head(view.Node)), Ops.GetAll(cluster.Keys.Log(view.Node)));
        IEnumerable<byte[]> batches = SlotFence.BatchesOf(read.Rows(1), SlotHead.Parse(read.Text(0))?.Position ?? 0);
        using BatchLog log = new(view.Record!.IdentityOf(view.Node), batches, store: null!); // it is only read
        return log.Recovered.Count(one => one is LogReady or LogCommit or LogDamage);
    }

    /// <summary>Deletes a node that is not running, and stops its deputy.</summary>
    public static void Remove(ClusterConnection cluster, string node)
    {
        SlotView view = Require(cluster, node);
        if (view.HasOwner && view.Record!.Takeovers is [.., { Reason: ClusterStore.Started }])
        {
            throw new IOException($"{node} is running. Stop it first.");
        }

        Delete(cluster, view);
    }

    public static SlotView Require(ClusterConnection cluster, string node) =>
        cluster.ReadSlot(node) is { Record: not null } view
            ? view
            : throw new IOException($"The cluster {cluster.Options.Name} has no node {node}. See 'ccrctl cluster'.");

    public static void Delete(ClusterConnection cluster, SlotView view)
    {
        (ClusterKeys keys, string node) = (cluster.Keys, view.Node);
        Change(
            cluster, view, Ops.Delete(keys.Slot(node)), Ops.Delete(keys.Head(node)), Ops.Delete(keys.Lease(node)),
            Ops.Delete(keys.Lost(node)), Ops.DeleteAll(keys.Log(node)), Ops.DeleteAll(keys.State(node, "")));
    }

    private static void Change(ClusterConnection cluster, SlotView view, params RequestOp[] ops)
    {
        if (!cluster.Txn([Ops.Is(cluster.Keys.Head(view.Node), view.Head)], ops).Succeeded)
        {
            throw new IOException($"{view.Node} has just changed in the cluster. Try again.");
        }
    }
}
