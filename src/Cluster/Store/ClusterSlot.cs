using System.Collections.Concurrent;
using Ccr.CcrManager;
using Ccr.Client;
using Ccr.Resources.Databases;
using Ccr.Transport;
using Etcdserverpb;

namespace Ccr.Clustering;

/// <summary>A slot in etcd that this process has taken: its log, its state and its lease.</summary>
internal sealed partial class ClusterSlot : SharedSlot, IMembership, IDatabaseSlot
{
    /// <summary>A link must not wait for etcd. The peers are durable before the next batch, which is enough.</summary>
    private const string WrittenBehind = "peers";

    private readonly ClusterStore _store;
    private readonly ClusterConnection _cluster;
    private readonly ClusterKeys _keys;
    private readonly SlotWriter _writer;
    private readonly ConcurrentDictionary<string, byte[]> _state;
    private readonly ConcurrentDictionary<string, bool> _unwritten = new(StringComparer.Ordinal);
    private readonly Lock _writing = new();
    private readonly IDisposable? _directory;
    private long _lease;
    private volatile bool _isClosing;

    /// <exception cref="InvalidDataException">The log is damaged.</exception>
    public ClusterSlot(ClusterStore store, TakenSlot taken, bool isOwn)
        : base(store, taken.Record.IdentityOf(taken.Node), taken.Batches)
    {
        (_store, _cluster, _keys, IsOwn) = (store, store.Cluster, store.Cluster.Keys, isOwn);
        (_lease, _state) = (taken.Lease, new(taken.State));
        _writer = new(_cluster, this, taken.Record, taken.Head, () => _isClosing || store.Heartbeat.IsClosing)
        {
            Directory = isOwn && store.Member is { HasDirectory: true, IsReplica: false } ? store.Member.Layout : null,
        };
        Missing = isOwn ? [] : store.Member.MissingDatabases(Read);
        (Layout, HasSocket, _directory) = store.Member.DirectoryOf(Node, isOwn);
    }

    public override NodeLayout Layout { get; }

    public SlotRecord Record => _writer.Record;

    /// <summary>False for a slot that was taken over.</summary>
    public bool IsOwn { get; }

    /// <summary>The databases in which this process cannot finish the slot's branches.</summary>
    public string[] Missing { get; }

    public override bool HasSocket { get; }

    public override IMembership Membership => this;

    public NodeCredentials? Credentials { get; set; }

    public bool IsOfOtherNode => !IsOwn && _store.Member.DatabasesFile is not null;

    public override IOException? WriteFailure => _writer.Failure;

    public override BatchFate Write(ReadOnlyMemory<byte> batch, bool replaces)
    {
        lock (_writing)
        {
            BatchFate fate = WriteState();
            fate = fate != BatchFate.Written ? fate
                : _writer.NeedsRewrite && !replaces ? BatchFate.NeedsSnapshot
                : _writer.WriteBatch(batch.Span, replaces);
            if (fate == BatchFate.Written && _writer.NeedsRewrite)
            {
                _state.Keys.ToList().ForEach(name => _unwritten[name] = true);
                fate = WriteState();
                fate = fate == BatchFate.Written ? _writer.EndRewrite() : fate;
            }

            return fate;
        }
    }

    public override byte[]? Read(string name) => _state.GetValueOrDefault(name);

    public override void Write(string name, ReadOnlySpan<byte> value)
    {
        _state[name] = value.ToArray();
        bool isFirst = _unwritten.TryAdd(name, true);
        if (name == WrittenBehind)
        {
            _ = isFirst && ThreadPool.UnsafeQueueUserWorkItem(_ => TryFlushState(), null);
        }
        else if (!TryFlushState())
        {
            throw new IOException(Failure);
        }
    }

    public override string PlaceOf(string name) => $"{_keys.State(Node, name)} in etcd";

    /// <summary>The log has arrived from a directory.</summary>
    public void EndMove()
    {
        lock (_writing)
        {
            if (WriteState() != BatchFate.Written
                || _writer.WriteRecord(Record with { IsMoving = false }) != BatchFate.Written)
            {
                throw new IOException(Failure);
            }
        }
    }

    /// <summary>Renews the lease. It has nothing to do with the right to write.</summary>
    public void KeepAlive() =>
        _lease = _lease != 0 && _cluster.OnAnyMember(() => _cluster.Etcd.KeepAlive(_lease)) ? _lease : 0;

    /// <summary>Finds out whether the slot was taken over, and otherwise keeps its lease key up to date.</summary>
    public void Check(string origin)
    {
        SlotRecord record = Record;
        TxnResponse read = _cluster.Read(Ops.Get(_keys.Head(Node)), Ops.Get(_keys.Lease(Node)));
        bool isOurs = SlotHead.Parse(read.Text(0))?.Mark == _writer.Mark;
        _writer.Saw(origin, read.Header.Revision);
        if (!isOurs || origin != record.Origin)
        {
            RewriteLater(work => Task.Run(work)); // the writer tells a takeover from an old copy
        }

        if (isOurs && record.Released is null && (read.Text(1) != Address || read.Rows(1)[0].Lease != _lease))
        {
            _cluster.WithLease(ref _lease, lease => _cluster.Txn(
                [Ops.Is(_keys.Slot(Node), record.ToString())], [Ops.Put(_keys.Lease(Node), Address, lease)]));
        }
    }

    public override Task ConfirmOwnerAsync(CancellationToken cancel) => Task.Run(
        () => _ = IsOwner() && _cluster.Verify() == Record.Origin ? true
            : throw new IOException($"The slot {Node} has another owner."),
        cancel);

    public override void SawOtherOwner(string branch)
    {
        Lose(SlotLossKind.OtherOwner, branch);
        try
        {
            _cluster.Verify(IsOwner() ? Record.Origin : null, $"it does not know the start of the branch {branch}");
        }
        catch (IOException)
        {
            // The next owner sees the branch too.
        }
    }

    public override void BeginClose() => _isClosing = true;

    public DatabaseRegistry OpenRegistry(DatabasesOptions options) =>
        DatabaseRegistry.OpenInCluster(this, _store.Member.DatabasesFile, !IsOwn, options);

    protected override void ReportLoss(string why) => ClusterLog.ClusterSlotLost(_cluster.Logger, why);

    protected override void Release(bool isFree)
    {
        lock (_writing)
        {
            string why = isFree ? "it was needed for recovery" : $"{Record.Holder} has left work unfinished";
            if (WriteState() == BatchFate.Written)
            {
                _writer.WriteRecord(
                    Record with { Released = why },
                    isFree ? Ops.Put(_keys.Lease(Node), ClusterKeys.Free) : Ops.Delete(_keys.Lease(Node)));
            }
        }

        _directory?.Dispose();
        _store.Released(this);
    }

    private bool IsOwner() => SlotHead.Parse(_cluster.Read(Ops.Get(_keys.Head(Node))).Text(0))?.Mark == _writer.Mark;

    private bool TryFlushState()
    {
        BatchFate fate;
        lock (_writing)
        {
            fate = WriteState();
        }

        return fate == BatchFate.Written || (fate == BatchFate.NeedsSnapshot && TryWriteSnapshot());
    }

    private BatchFate WriteState()
    {
        foreach ((string name, _) in _unwritten)
        {
            _unwritten.TryRemove(name, out _);
            if (_writer.Write(Ops.Put(_keys.State(Node, name), _state[name])) is var fate and not BatchFate.Written)
            {
                _unwritten[name] = true;
                return fate;
            }
        }

        return BatchFate.Written;
    }
}
