using Ccr.CcrManager;
using Ccr.Common.Time;
using Ccr.Protocol;

namespace Ccr.Clustering;

/// <content>Takes the slot for the process's own transactions.</content>
internal sealed partial class ClusterStore
{
    /// <summary>The reason of a change of the owner that is no takeover.</summary>
    public const string Started = "it has started";

    private static readonly TimeSpan ClaimPause = TimeSpan.FromMilliseconds(200);

    /// <summary>A node waits for the lease of its last run. etcd extends all leases after an election.</summary>
    private async Task<ISlot?> ClaimNameAsync(CancellationToken cancel)
    {
        ISlot? slot = null;
        await Poll.UntilAsync(
            async () => (slot = await Task.Run(TryClaimName, cancel).ConfigureAwait(false)) is not null,
            Cluster.Lease * 4, ClaimPause, Cluster.Time, cancel).ConfigureAwait(false);
        return slot ?? throw new IOException(
            $"{Member.Name} is already running in the cluster {Cluster.Options.Name}. Stop that node, or give "
            + "this one another name.",
            new TimeoutException()); // that can pass, so the service is started again
    }

    /// <summary>A deputy has to give the name back at once. Null while another process is the node itself.</summary>
    public ClusterSlot? TryClaimName()
    {
        string origin =
            Member.HasDirectory ? EtcdPosition.Verify(Cluster, Member.Name, Member.Layout) : Cluster.Verify();
        SlotView view = Cluster.ReadSlot(Member.Name);
        MemberFile? last = Member.HasDirectory ? MemberFile.Read(Member.Layout) : null;
        if (last is not null && last.Log != view.Record?.Log)
        {
            throw new IOException(
                $"The cluster {Cluster.Options.Name} does not have the log that {Member.Name} has used (cluster "
                + $"{last.Cluster.Name} at {string.Join(',', last.Cluster.Etcd)}). Check the names and the URLs. If "
                + $"that log is lost, run 'ccrctl node new-log --data {ShellWord.Quoted(Member.Layout.Root)}'.");
        }

        if (view.Record is not { } record)
        {
            uint epoch = Member.HasDirectory ? PreviousLog.FirstEpoch(Member.Layout, Cluster.Time) : 1;
            return TryTake(view, NewRecord(origin) with { Epoch = epoch - 1 }, Started, isOwn: true);
        }

        if (last?.Epoch > record.Epoch)
        {
            origin = Cluster.Verify(record.Origin, $"it does not know epoch {last.Epoch} of {Member.Name}");
        }

        RequireUsable(view, origin);
        return view.HasOwner && record.Holder == Member.Name ? null : TryTake(view, record, Started, isOwn: true);
    }

    public static SlotRecord NewRecord(string origin) => new(Records.NewId(32), 0, origin, "", "", []);

    /// <summary>Null unless the slot has no owner, and this replica can recover it.</summary>
    private ClusterSlot? TryClaim(string node)
    {
        string origin = Cluster.Verify();
        try
        {
            SlotView view = Cluster.ReadSlot(node);
            if (view.Record is not null)
            {
                RequireUsable(view, origin);
            }

            return view.HasOwner || Holds(node) || Member.MissingDatabases(view.State.GetValueOrDefault).Length > 0
                ? null
                : TryTake(view, view.Record ?? NewRecord(origin), Started, isOwn: true);
        }
        catch (IOException e) when (e is not EtcdException)
        {
            return null; // the slot is reported when it needs a takeover
        }
    }
}
