using System.Text.Json;
using Etcdserverpb;
using Microsoft.Extensions.Logging;

namespace Ccr.Clustering;

/// <summary>One cluster in one etcd. It recognizes an etcd that is an old copy (SEM-6, ADR 0027).</summary>
internal sealed class ClusterConnection(ClusterOptions options, IEtcd etcd, ILogger logger, TimeProvider time)
    : IDisposable
{
    private volatile Verified? _verified;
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

    /// <summary>The alarms that etcd had at the last <see cref="Verify"/>.</summary>
    public IReadOnlyList<string> Alarms { get; private set; } = [];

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

    /// <summary>The current history. etcd is asked only after a failure or a pause, which a restore needs.</summary>
    public string Origin() => _verified is { } last && last.Failures == Volatile.Read(ref _failures)
        && time.GetElapsedTime(last.At) < Interval * 2 ? last.Id : Verify();

    /// <summary>The current history, which is a new one if etcd turns out to be an old copy.</summary>
    /// <param name="suspect">A history that is known to lack writes.</param>
    /// <param name="evidence">How that is known.</param>
    public string Verify(string? suspect = null, string? evidence = null) => OnAnyMember(() =>
    {
        while (true)
        {
            (Verified? before, long at, int failures) = (_verified, time.GetTimestamp(), Volatile.Read(ref _failures));
            TxnResponse read = Txn([], [Ops.Get(Keys.Origin)]);
            StatusResponse status = etcd.Status();
            long revision = read.Header.Revision;
            if (status.Header.Revision < revision || status.Header.ClusterId != read.Header.ClusterId)
            {
                throw new EtcdException(EtcdError.Unreachable, "The members of etcd are not at the same revision.");
            }

            // Each Raft entry raises the revision by one at most. A restore keeps the revision, and resets the index.
            OriginRecord? origin = Records.Parse(read.Text(0), Records.Default.OriginRecord);
            string? whyOld = origin is null ? before is null ? null : "the cluster's keys are gone"
                : origin.ClusterId != read.Header.ClusterId ? "it has another cluster ID"
                : status.RaftTerm < origin.Term || (long)status.RaftIndex - revision < origin.Lead
                    ? "it was restored from a snapshot"
                : origin.Id == before?.Id && revision < before.Revision ? "its revision has gone back"
                : origin.Id == suspect ? evidence
                : null;
            if (origin is not null && whyOld is null)
            {
                (_verified, Alarms) = (new Verified(origin.Id, revision, at, failures), status.Errors);
                return origin.Id;
            }

            long lead = (long)status.RaftIndex - Txn([], [Ops.Get(Keys.Origin)]).Header.Revision;
            string next = JsonSerializer.Serialize(
                new OriginRecord(Records.NewId(), read.Header.ClusterId, status.RaftTerm, lead),
                Records.Default.OriginRecord);
            if (Txn([Ops.Is(Keys.Origin, read.Text(0))], [Ops.Put(Keys.Origin, next)]).Succeeded && whyOld is not null)
            {
                ClusterLog.EtcdIsOldCopy(logger, whyOld);
            }
        }
    });

    /// <summary>All of a slot except its log.</summary>
    public SlotView ReadSlot(string node)
    {
        TxnResponse read = Read(
            Ops.Get(Keys.Slot(node)), Ops.Get(Keys.Head(node)), Ops.Get(Keys.Lease(node)),
            Ops.GetAll(Keys.State(node, "")));
        return new SlotView(
            node, read.Text(0), read.Text(1), read.Text(2),
            read.Rows(3).ToDictionary(Ops.Name, row => row.Value.ToByteArray()));
    }

    /// <summary>Gives a free slot an owner: its lease key disappears, as that of a lost node does.</summary>
    public void AskForOwner(string node) =>
        Txn([Ops.Is(Keys.Lease(node), ClusterKeys.Free)], [Ops.Delete(Keys.Lease(node))]);

    public void Dispose() => etcd.Dispose();

    private sealed record Verified(string Id, long Revision, long At, int Failures);
}

/// <summary>The values of a slot at one revision. Each is null if its key does not exist.</summary>
internal sealed record SlotView(
    string Node, string? Text, string? Head, string? Lease, Dictionary<string, byte[]> State)
{
    public SlotRecord? Record { get; } = SlotRecord.Parse(Text);

    public bool HasOwner => Lease is not (null or ClusterKeys.Free);
}
