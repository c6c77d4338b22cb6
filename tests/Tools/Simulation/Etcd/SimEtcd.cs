using Ccr.Clustering;
using Etcdserverpb;
using Google.Protobuf;
using Mvccpb;

namespace Ccr.Simulation;

/// <summary>etcd in memory, on simulated time. It counts requests and watch events.</summary>
internal sealed class SimEtcd(SimClock clock) : IEtcd
{
    private readonly SortedSet<string> _keys = new(StringComparer.Ordinal);
    private readonly Dictionary<string, KeyValue> _rows = new(StringComparer.Ordinal);
    private readonly Dictionary<long, (long EndsUs, long LastsUs)> _leases = [];
    private readonly List<(string Prefix, Action<string> Deleted)> _watches = [];
    private long _revision, _lastLease;

    public long Messages { get; private set; }

    public TxnResponse Txn(TxnRequest request)
    {
        Messages++;
        bool holds = request.Compare.All(one => _rows.GetValueOrDefault(one.Key.ToStringUtf8())?.Value
            == (one.Target == Compare.Types.CompareTarget.Value ? one.Value : null));
        return new TxnResponse
        {
            Succeeded = holds,
            Responses = { (holds ? request.Success : request.Failure).Select(Apply) },
            Header = new ResponseHeader { Revision = _revision },
        };
    }

    public StatusResponse Status()
    {
        Messages++;
        return new StatusResponse { Header = new() { Revision = _revision }, RaftIndex = (ulong)_revision };
    }

    public long Grant(int seconds)
    {
        _leases[++_lastLease] = (0, seconds * 1_000_000L);
        KeepAlive(_lastLease);
        Expire(_lastLease);
        return _lastLease;
    }

    public bool KeepAlive(long lease)
    {
        Messages++;
        return _leases.Remove(lease, out (long, long LastsUs) known)
            && _leases.TryAdd(lease, (clock.NowUs + known.LastsUs, known.LastsUs));
    }

    public Task WatchDeletesAsync(string prefix, long revision, Action<string> deleted, CancellationToken stop)
    {
        Messages++;
        _watches.Add((prefix, deleted));
        return new TaskCompletionSource().Task;
    }

    public void Dispose()
    {
    }

    private void Expire(long lease)
    {
        if (_leases[lease].EndsUs > clock.NowUs)
        {
            clock.At(_leases[lease].EndsUs, () => Expire(lease));
            return;
        }

        _leases.Remove(lease);
        _keys.Where(key => _rows[key].Lease == lease).ToList().ForEach(Delete);
    }

    private ResponseOp Apply(RequestOp op)
    {
        if (op.RequestRange is { } get)
        {
            return new ResponseOp
            {
                ResponseRange = new() { Kvs = { In(get.Key, get.RangeEnd).Select(key => _rows[key]) } },
            };
        }

        _revision++;
        if (op.RequestPut is { } put)
        {
            _keys.Add(put.Key.ToStringUtf8());
            _rows[put.Key.ToStringUtf8()] = new KeyValue { Key = put.Key, Value = put.Value, Lease = put.Lease };
        }
        else
        {
            In(op.RequestDeleteRange.Key, op.RequestDeleteRange.RangeEnd).ForEach(Delete);
        }

        return new ResponseOp();
    }

    private List<string> In(ByteString first, ByteString end)
    {
        (string from, string to) = (first.ToStringUtf8(), end.ToStringUtf8());
        return to.Length > 0 ? [.. _keys.GetViewBetween(from, to).Where(key => key != to)]
            : _rows.ContainsKey(from) ? [from] : [];
    }

    private void Delete(string key)
    {
        _keys.Remove(key);
        _rows.Remove(key);
        foreach (
            (_, Action<string> deleted) in _watches.Where(one => key.StartsWith(one.Prefix, StringComparison.Ordinal)))
        {
            Messages++;
            deleted(key);
        }
    }
}
