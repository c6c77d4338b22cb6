using Ccr.AtomicActionLog;
using Ccr.AtomicActions.Contract;
using Ccr.CcrManager;
using Ccr.Client;
using Ccr.Protocol;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.Resources.Databases;

namespace Ccr.Clustering;

/// <summary>
/// Moves the log of a stopped node into its cluster, or back. At each moment at most one of the two logs can be
/// started, and a move that was interrupted is finished by running it again.
/// </summary>
internal sealed class LogMove(ClusterStore store)
{
    private const string Starts = "starts";
    private static readonly string[] Files = ["peers", "held"];

    private readonly ClusterConnection _cluster = store.Cluster;
    private readonly NodeLayout _layout = store.Member.Layout;
    private readonly string _node = store.Member.Name;

    /// <summary>Returns the number of live records.</summary>
    public int Join()
    {
        using IDisposable stopped = Claim();
        ClusterNode.RequireNodeName(_node);
        string origin = _cluster.Verify();
        (ManagerIdentity self, IReadOnlyList<LogContent> live) = ReadDirectory();
        SlotView view = _cluster.ReadSlot(_node);
        MemberFile? begun = MemberFile.Read(_layout);
        if (view.Record is { } stored && (stored.Log != self.Log.ToString() || begun is null))
        {
            throw new IOException(
                $"The cluster already has a node {_node}. If that one is obsolete, run 'ccrctl cluster "
                + $"remove {_node}'.");
        }

        RequireSameCluster(begun);
        if (view.Record is not { IsMoving: false })
        {
            new MemberFile(_node, self.Log.ToString(), self.Epoch, _cluster.Options).Write(_layout);
            ClusterAdmin.Delete(_cluster, view);
            SlotRecord record = new(self.Log.ToString(), self.Epoch, origin, "", "", [], IsMoving: true);
            using ClusterSlot slot = Take(new SlotView(_node, null, null, null, []), record);
            live.ToList().ForEach(slot.Log.Append);
            slot.Log.Force();
            Copy(new DirectoryState(_layout.Root), slot);
            slot.Write(Starts, LogTransfer.StartsOf(_layout.LogDirectory));
            DatabaseRegistry.OpenInCluster(slot, _layout.DatabasesFile, false, store.Member.Databases)
                .RaiseIncarnation();
            slot.EndMove();
            slot.MarkSettled(); // the node is about to start, and a peer in doubt asks for an owner
        }

        LogTransfer.MoveAside(_layout.LogDirectory);
        return live.Count;
    }

    /// <summary>Returns the number of live records.</summary>
    public int Leave()
    {
        using IDisposable stopped = Claim();
        string origin = EtcdPosition.Verify(_cluster, _node, _layout);
        SlotView view = _cluster.ReadSlot(_node);
        MemberFile? member = MemberFile.Read(_layout);
        if (member is not null && view.Record is { } stored && member.Log != stored.Log)
        {
            throw new IOException($"The node {_node} of this cluster has another log than the one in {_layout.Root}.");
        }

        if (!LogInspector.HasBegun(_layout.LogDirectory))
        {
            CopyOut(view, origin);
        }
        else if (member is null || view.Record is { IsMoving: false })
        {
            throw new IOException(
                $"{_layout.LogDirectory} already has a log. Finish 'ccrctl cluster join --data "
                + $"{ShellWord.Quoted(_layout.Root)} --cluster ETCD-URL' first.");
        }
        else
        {
            RequireSameCluster(member);
        }

        ClusterAdmin.Delete(_cluster, _cluster.ReadSlot(_node));
        File.Delete(ClusterMark.PathOf(_layout));
        return LogInspector.Verify(_layout.LogDirectory).Live;
    }

    private void CopyOut(SlotView view, string origin)
    {
        SlotRecord record = view.Record ?? throw new IOException($"The cluster has no node {_node}.");
        if (MemberFile.Read(_layout)?.Epoch > record.Epoch)
        {
            origin = _cluster.Verify(record.Origin, $"it does not know the last epoch of {_node}");
        }

        if (SlotObjection.To(_node, record with { IsMoving = false }, origin) is { } why)
        {
            throw why.ToException();
        }

        if (view.HasOwner && record.Holder == _node)
        {
            throw new IOException($"{_node} still has its lease. Stop it, wait a few seconds, and try again.");
        }

        if (record.IsMoving && MemberFile.Read(_layout) is null)
        {
            throw new SlotObjection(SlotObjectionKind.Moving, _node).ToException();
        }

        new MemberFile(_node, record.Log, record.Epoch, _cluster.Options).Write(_layout);
        using ClusterSlot slot = Take(view, record with { IsMoving = true });
        slot.MarkSettled();
        DatabaseRegistry databases =
            DatabaseRegistry.OpenInCluster(slot, _layout.DatabasesFile, false, store.Member.Databases);
        if (databases.All.FirstOrDefault(one => one.Connection.Length == 0) is { } missing)
        {
            slot.EndMove();
            throw new IOException(
                $"This directory has no connection string for the database {missing.Name}. Start the node, "
                + "and add it.");
        }

        databases.RaiseIncarnation(); // writes the file
        Copy(slot, new DirectoryState(_layout.Root));
        LogTransfer.Create(_layout.LogDirectory, slot.Log.Self, slot.Log.Recovered, slot.Read(Starts));
    }

    /// <summary>The first cluster may already run the log.</summary>
    private void RequireSameCluster(MemberFile? begun)
    {
        if (begun?.Cluster is { } first
            && (first.Name != _cluster.Options.Name || !first.Etcd.Intersect(_cluster.Options.Etcd).Any()))
        {
            throw new IOException($"A move with the cluster {first.Etcd[0]}/{first.Name} is unfinished. Finish it.");
        }
    }

    private IDisposable Claim()
    {
        store.Heartbeat.BeginClose(); // a command does not wait for etcd
        _layout.Prepare();
        return _layout.Claim("manager");
    }

    private (ManagerIdentity Self, IReadOnlyList<LogContent> Live) ReadDirectory()
    {
        using FasterAtomicActionLog log = FasterAtomicActionLog.Open(new LogOptions
        {
            Directory = _layout.LogDirectory,
            Node = NodeName.Parse(_node),
            LimitBytes = long.MaxValue / 16,
            AllowVolatileDirectory = true,
        });
        return (log.Self, log.Recovered);
    }

    private ClusterSlot Take(SlotView view, SlotRecord record) =>
        store.TryTake(view, record, ClusterStore.Started, isOwn: true)
        ?? throw new IOException($"{_node} has just changed in the cluster. Try again.");

    private static void Copy(INodeState from, INodeState to)
    {
        foreach (string name in Files)
        {
            if (from.Read(name) is { } value)
            {
                to.Write(name, value);
            }
        }
    }
}
