using Ccr.CcrManager;
using Ccr.Client;
using Etcdserverpb;

namespace Ccr.Clustering;

/// <summary>
/// The writes of one owner of a slot. Each is one etcd transaction that compares the slot's head, and is repeated until
/// etcd has answered. One thread at a time may write.
/// </summary>
internal sealed class SlotWriter(
    ClusterConnection cluster, SharedSlot slot, SlotRecord record, SlotHead head, Func<bool> isClosing)
{
    /// <summary>etcd accepts 1.5 MiB by default.</summary>
    private const int PartBytesMax = 1 << 20, PartBytesMin = 512;

    private const int RetryMs = 100;

    private readonly ClusterKeys _keys = cluster.Keys;
    private readonly string _node = slot.Node;
    private readonly Lock _noting = new();
    private volatile SlotRecord _record = record;
    private volatile IOException? _failure;
    private SlotHead _head = head;
    private string _origin = record.Origin;
    private int _partBytes = PartBytesMax;
    private bool _isOver;
    private EtcdPosition? _noted;

    /// <summary>Where the last <see cref="EtcdPosition"/> is kept, or null.</summary>
    public NodeLayout? Directory { get; init; }

    public SlotRecord Record => _record;

    public string Mark => _head.Mark;

    /// <summary>Why the current write has to be repeated, or null.</summary>
    public IOException? Failure => _failure;

    /// <summary>etcd is an old copy, and gets the whole slot again.</summary>
    public bool NeedsRewrite => _origin != _record.Origin;

    /// <summary>A large batch is written in parts. It counts when the last one has raised the position.</summary>
    public BatchFate WriteBatch(ReadOnlySpan<byte> batch, bool replaces)
    {
        long position = _head.Position + 1;
        for (int offset = 0; ;)
        {
            int size = Math.Min(_partBytes, batch.Length - offset);
            bool isLast = offset + size == batch.Length;
            RequestOp put = Ops.Put(_keys.Batch(_node, position, offset), batch.Slice(offset, size));
            RequestOp[] ops = isLast && replaces
                ? [put, Ops.Delete(_keys.Log(_node), Ops.Bytes(_keys.Batch(_node, position)))]
                : [put];
            BatchFate? fate = TryWrite(ops, isLast ? position : position - 1, maySplit: size > PartBytesMin);
            if (fate is null)
            {
                ClusterLog.EtcdBatchSplit(cluster.Logger, _partBytes = size / 2);
            }
            else if (isLast || fate != BatchFate.Written)
            {
                return fate.Value;
            }
            else
            {
                offset += size;
            }
        }
    }

    public BatchFate Write(params RequestOp[] ops) => TryWrite(ops, _head.Position, maySplit: false)!.Value;

    public BatchFate WriteRecord(SlotRecord changed, params RequestOp[] more)
    {
        BatchFate fate = Write([Ops.Put(_keys.Slot(_node), changed.ToString()), .. more]);
        _record = fate == BatchFate.Written ? changed : _record;
        return fate;
    }

    /// <summary>The slot is complete again, so others may take it over.</summary>
    public BatchFate EndRewrite() => WriteRecord(_record with { Origin = _origin });

    /// <summary>Others have written too. Any thread may call this.</summary>
    /// <param name="origin">The history that was verified before that revision was read.</param>
    /// <param name="revision">A revision that etcd has reached.</param>
    public void Saw(string origin, long revision)
    {
        lock (_noting)
        {
            if (_noted?.Origin == origin && _noted.Revision < revision)
            {
                Note(_noted with { Revision = revision });
            }
        }
    }

    private void Note(EtcdPosition position)
    {
        lock (_noting)
        {
            if (Directory is not null)
            {
                (_noted = position).Write(Directory);
            }
        }
    }

    /// <summary>Null: the request is too large, and was certainly not executed.</summary>
    private BatchFate? TryWrite(RequestOp[] ops, long position, bool maySplit)
    {
        string key = _keys.Head(_node);
        SlotHead next = new(_head.Mark, position, _head.Step + 1);
        for (bool mayBeOnItsWay = false; !_isOver;)
        {
            try
            {
                if (cluster.Origin() is var origin && origin != _origin)
                {
                    // The log of a manager that has stopped may be the old copy.
                    return Answered(slot.IsLost ? BatchFate.Unknown : Reclaim(origin));
                }

                TxnResponse response = cluster.Txn(
                    [Ops.Is(key, _head.ToString())], [Ops.Put(key, next.ToString()), .. ops],
                    Ops.Get(key), Ops.Get(_keys.Slot(_node)));
                if (response.Succeeded || SlotHead.Parse(response.Text(0)) == next)
                {
                    _head = next;
                    Note(new EtcdPosition(_origin, response.Header.Revision, next));
                    return Answered(BatchFate.Written);
                }

                if (Fenced(SlotRecord.Parse(response.Text(1)), next) is { } fate)
                {
                    return Answered(fate);
                }
            }
            catch (EtcdException e) when (e.Error == EtcdError.TooLarge && maySplit)
            {
                // Another member may have a higher limit. An empty write settles an earlier attempt.
                return mayBeOnItsWay ? Settle(next) : null;
            }
            catch (IOException e)
            {
                (_failure, mayBeOnItsWay, _isOver) = (e, true, isClosing());
                Thread.Sleep(_isOver ? 0 : RetryMs);
            }
        }

        return BatchFate.Unknown;
    }

    /// <summary>Null when the write of that head has not happened, and never will.</summary>
    private BatchFate? Settle(SlotHead next)
    {
        string key = _keys.Head(_node);
        SlotHead skipped = _head with { Step = next.Step + 1 };
        try
        {
            TxnResponse response = cluster.OnAnyMember(
                () => cluster.Txn([Ops.Is(key, _head.ToString())], [Ops.Put(key, skipped.ToString())], Ops.Get(key)));
            SlotHead? now = response.Succeeded ? skipped : SlotHead.Parse(response.Text(0));
            if (now == skipped || now == next)
            {
                _head = now;
                return now == next ? Answered(BatchFate.Written) : null;
            }
        }
        catch (EtcdException e)
        {
            _failure = e;
        }

        return End(BatchFate.Unknown, SlotLossKind.WriteUnconfirmed);
    }

    private BatchFate Answered(BatchFate fate)
    {
        _failure = null;
        return fate;
    }

    /// <summary>The comparison has failed. Null: that is because etcd is an old copy.</summary>
    private BatchFate? Fenced(SlotRecord? stored, SlotHead next)
    {
        bool isBehind = stored?.Log == _record.Log && stored.Epoch <= _record.Epoch;
        if (cluster.Verify(isBehind ? _origin : null, $"writes of {_node} have disappeared") != _origin)
        {
            return null;
        }

        SlotHead? found = NeedsRewrite ? null
            : stored?.Takeovers.Select(one => SlotHead.Parse(one.Found)).FirstOrDefault(one => one?.Mark == Mark);
        return LoseTo(
            stored, found is null ? BatchFate.Unknown : found == next ? BatchFate.Written : BatchFate.Rejected);
    }

    private BatchFate LoseTo(SlotRecord? stored, BatchFate fate) => stored is { Takeovers: [.., { } last] }
        ? End(fate, SlotLossKind.TakenOver, $"in epoch {last.Epoch}, because {last.Reason}", last.Holder)
        : End(fate, SlotLossKind.Vanished);

    /// <summary>
    /// Takes the slot in an old copy, unless a later owner has. It stays untrusted until it is whole.
    /// </summary>
    private BatchFate Reclaim(string origin)
    {
        SlotView view = cluster.ReadSlot(_node);
        SlotHead? found = SlotHead.Parse(view.Head);
        if (view.Record is { } stored && found?.Mark != Mark
            && (stored.Log != _record.Log || stored.Epoch >= _record.Epoch))
        {
            return LoseTo(stored, BatchFate.Unknown);
        }

        SlotHead next = new(Mark, found?.Position ?? 0, _head.Step + 2);
        RequestOp[] ops =
        [
            Ops.Put(_keys.Head(_node), next.ToString()),
            Ops.Put(_keys.Slot(_node), _record.ToString()),
            Ops.Delete(_keys.Batch(_node, next.Position + 1), Ops.EndOf(_keys.Log(_node))),
        ];
        if (!cluster.Txn([Ops.Is(_keys.Head(_node), view.Head)], ops).Succeeded)
        {
            throw new IOException($"The slot {_node} has changed in the restored etcd.");
        }

        // The restore may have lost a takeover. A later owner that is still running gets the time to say so.
        (_head, _origin) = (next, origin);
        Thread.Sleep(isClosing() ? TimeSpan.Zero : cluster.Lease);
        return BatchFate.NeedsSnapshot;
    }

    private BatchFate End(BatchFate fate, SlotLossKind kind, string detail = "", string holder = "")
    {
        _isOver = true;
        slot.Lose(kind, detail, holder);
        return fate;
    }
}
