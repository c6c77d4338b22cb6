using System.Text.Json;
using Etcdserverpb;

namespace Ccr.Clustering;

/// <content>Recognizes an etcd that is an old copy (SEM-6, ADR 0027).</content>
internal sealed partial class ClusterConnection
{
    /// <summary>The stored lead is raised in such steps. A restore is missed when its index has caught up.</summary>
    private const int LeadStep = 100;

    /// <summary>The page /metrics is large. A restore shows as a failure or a pause, and then it is read.</summary>
    private static readonly TimeSpan MetricsEvery = TimeSpan.FromSeconds(30);

    private volatile Verified? _verified;

    /// <summary>The member's state at the last <see cref="Verify"/>. Null where the user may not ask.</summary>
    public StatusResponse? Status { get; private set; }

    /// <summary>The alarms that etcd had then.</summary>
    public IReadOnlyList<string> Alarms => Status?.Errors ?? [];

    /// <summary>True where etcd does not tell its Raft index, so that some restores go unnoticed.</summary>
    public bool LacksIndex { get; private set; }

    /// <summary>The current history. etcd is asked only after a failure or a pause, which a restore needs.</summary>
    public string Origin() => _verified is { } last && IsUnbroken(last) ? last.Id : Verify();

    /// <summary>The current history, which is a new one if etcd turns out to be an old copy.</summary>
    /// <param name="suspect">A history that is known to lack writes.</param>
    /// <param name="evidence">How that is known.</param>
    public string Verify(string? suspect = null, string? evidence = null) => OnAnyMember(() =>
    {
        while (true)
        {
            (Verified? before, long at, int failures) = (_verified, time.GetTimestamp(), Volatile.Read(ref _failures));
            TxnResponse read = Txn([], [Ops.Get(Keys.Origin)]);
            ResponseHeader now = read.Header;
            OriginRecord? origin = Records.Parse(read.Text(0), Records.Default.OriginRecord);
            bool isIndexDue = before is null || before.Id != origin?.Id || origin.Id == suspect || !IsUnbroken(before)
                || now.RaftTerm != before.Term || time.GetElapsedTime(before.IndexAt) > MetricsEvery;
            (long Index, long Revision)? raft = ReadIndex(now, origin, isIndexDue);

            // Each Raft entry raises the revision by one at most. A restore keeps the revision, and resets the index.
            string? whyOld = origin is null ? before is null ? null : "the cluster's keys are gone"
                : origin.ClusterId != now.ClusterId ? "it has another cluster ID"
                : now.RaftTerm < origin.Term || raft?.Index - now.Revision < origin.Lead
                    ? "it was restored from a snapshot"
                : origin.Id == before?.Id && now.Revision < before.Revision ? "its revision has gone back"
                : origin.Id == suspect ? evidence
                : null;
            if (origin is not null && whyOld is null)
            {
                if (raft?.Index - raft?.Revision > origin.Lead + LeadStep)
                {
                    TryRaise(read, origin, raft?.Index);
                }

                _verified = new Verified(
                    origin.Id, now.Revision, now.RaftTerm, at, failures, isIndexDue ? at : before!.IndexAt);
                return origin.Id;
            }

            OriginRecord next = new(Records.NewId(), now.ClusterId, now.RaftTerm, LeadOf(raft?.Index));
            if (Replace(read, next) && whyOld is not null)
            {
                ClusterLog.EtcdIsOldCopy(logger, whyOld);
            }
        }
    });

    private bool IsUnbroken(Verified last) =>
        last.Failures == Volatile.Read(ref _failures) && time.GetElapsedTime(last.At) < Interval * 2;

    /// <summary>Raft's index, no earlier than that read, and the revision at about the same time.</summary>
    private (long Index, long Revision)? ReadIndex(ResponseHeader read, OriginRecord? origin, bool isDue)
    {
        (long Index, long Revision)? raft = null;
        StatusResponse? status = Status = etcd.Status();
        if (status is not null)
        {
            (raft, LacksIndex) = (((long)status.RaftIndex, status.Header.Revision), false);
        }
        else if (isDue)
        {
            EtcdMetrics? metrics = etcd.Metrics();
            if (metrics?.RaftIndex - read.Revision < origin?.Lead)
            {
                // The page counts an entry only after its whole group was applied. This entry is in a later group.
                Txn([], [Ops.Delete(Keys.Unused)]);
                metrics = etcd.Metrics() ?? throw new EtcdException(EtcdError.Unreachable, "etcd has disconnected.");
            }
            else if (metrics is null)
            {
                Txn([], [Ops.Get(Keys.Origin)]); // this fails if the member has just gone down
            }

            (raft, LacksIndex) = (metrics is null ? null : (metrics.RaftIndex, metrics.Revision), metrics is null);
        }

        return raft?.Revision < read.Revision || (status is not null && status.Header.ClusterId != read.ClusterId)
            ? throw new EtcdException(EtcdError.Unreachable, "The members of etcd are not at the same revision.")
            : raft;
    }

    /// <summary>A lower bound, because the revision is read after the index.</summary>
    private long LeadOf(long? index) => index - Txn([], [Ops.Get(Keys.Origin)]).Header.Revision ?? long.MinValue;

    private bool Replace(TxnResponse read, OriginRecord next) => Txn(
        [Ops.Is(Keys.Origin, read.Text(0))],
        [Ops.Put(Keys.Origin, JsonSerializer.Serialize(next, Records.Default.OriginRecord))]).Succeeded;

    private void TryRaise(TxnResponse read, OriginRecord origin, long? index)
    {
        try
        {
            if (LeadOf(index) is var lead && lead > origin.Lead)
            {
                Replace(read, origin with { Lead = lead });
            }
        }
        catch (EtcdException e) when (e.Error is EtcdError.OverQuota or EtcdError.Rejected)
        {
            // A user who may only read can still look at the cluster.
        }
    }

    private sealed record Verified(string Id, long Revision, ulong Term, long At, int Failures, long IndexAt);
}
