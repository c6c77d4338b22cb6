using Etcdserverpb;
using Microsoft.Extensions.Logging;

namespace Ccr.Clustering;

/// <summary>One cluster in one etcd.</summary>
internal sealed partial class ClusterConnection(ClusterOptions options, IEtcd etcd, ILogger logger, TimeProvider time)
    : IDisposable
{
    private const int LeaseAttempts = 3;

    private int _failures;

    public ClusterConnection(ClusterOptions options, ILogger logger)
        : this(options, new EtcdClient(options), logger, TimeProvider.System)
    {
    }

    public ClusterOptions Options => options;

    public ClusterKeys Keys { get; } = new(options.Name);

    public IEtcd Etcd => etcd;

    public ILogger Logger => logger;

    public TimeProvider Time => time;

    public int LeaseSeconds => (options.LeaseMs + 999) / 1000;

    public TimeSpan Lease => TimeSpan.FromSeconds(LeaseSeconds);

    /// <summary>The interval of heartbeats.</summary>
    public TimeSpan Interval => TimeSpan.FromSeconds(Math.Min(1, LeaseSeconds / 4.0));

    /// <summary>Reads at one revision.</summary>
    public TxnResponse Read(params RequestOp[] gets) => OnAnyMember(() => Txn([], gets));

    public TxnResponse Txn(Compare[] conditions, RequestOp[] then, params RequestOp[] otherwise)
    {
        try
        {
            return etcd.Txn(new TxnRequest { Compare = { conditions }, Success = { then }, Failure = { otherwise } });
        }
        catch (EtcdException)
        {
            Interlocked.Increment(ref _failures);
            throw;
        }
    }

    /// <summary>Repeats a harmless request until each member has had its turn.</summary>
    public T OnAnyMember<T>(Func<T> request)
    {
        EtcdException? telling = null;
        for (int attempt = 0; attempt < Math.Max(2, options.Etcd.Count); attempt++)
        {
            try
            {
                return request();
            }
            catch (EtcdException e)
            {
                Interlocked.Increment(ref _failures);
                telling = telling?.Error > e.Error ? telling : e;
            }
        }

        throw telling!;
    }

    /// <summary>Sends a request that needs a lease. One that is 0, or has expired, is granted again.</summary>
    public TxnResponse WithLease(ref long lease, Func<long, TxnResponse> request)
    {
        for (int attempt = 1; ; attempt++)
        {
            try
            {
                return request(lease = lease != 0 ? lease : etcd.Grant(LeaseSeconds));
            }
            catch (EtcdException e) when (e.Error == EtcdError.LeaseExpired && attempt < LeaseAttempts)
            {
                lease = 0;
            }
        }
    }

    /// <summary>All of a slot except its log.</summary>
    public SlotView ReadSlot(string node)
    {
        TxnResponse read = Read(
            Ops.Get(Keys.Slot(node)), Ops.Get(Keys.Head(node)), Ops.Get(Keys.Lease(node)),
            Ops.GetAll(Keys.State(node, "")));
        return new SlotView(
            node, read.Text(0), read.Text(1), read.Text(2),
            read.Rows(3).ToDictionary(Ops.Name, row => row.Value.ToByteArray()), read.Header.Revision);
    }

    /// <summary>Gives a free slot an owner: its lease key disappears, as that of a lost node does.</summary>
    public void AskForOwner(string node) =>
        Txn([Ops.Is(Keys.Lease(node), ClusterKeys.Free)], [Ops.Delete(Keys.Lease(node))]);

    public void Dispose() => etcd.Dispose();
}

/// <summary>The values of a slot at one revision. Each is null if its key does not exist.</summary>
internal sealed record SlotView(
    string Node, string? Text, string? Head, string? Lease, Dictionary<string, byte[]> State, long Revision = 0)
{
    public SlotRecord? Record { get; } = SlotRecord.Parse(Text);

    public bool HasOwner => Lease is not (null or ClusterKeys.Free);
}
