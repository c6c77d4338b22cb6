using System.Collections.Concurrent;
using Ccr.CcrManager;
using Ccr.CcrManager.Health;
using Ccr.Client;
using Ccr.Resources.Databases;
using Ccr.Transport;
using Etcdserverpb;

namespace Ccr.Clustering;

/// <summary>The slots of a cluster in etcd (ADR 0027), as one process uses them.</summary>
internal sealed partial class ClusterStore : ISlotStore, IHealthSource
{
    private const int DoublingsMax = 11;

    /// <summary>A node that lacks a database of the lost one leaves the others this much time.</summary>
    private static readonly TimeSpan OthersFirst = TimeSpan.FromMilliseconds(500);

    private static readonly TimeSpan RetryPause = TimeSpan.FromSeconds(2), FirstTurn = TimeSpan.FromSeconds(5);

    private readonly ConcurrentDictionary<ClusterSlot, long> _held = [];
    private readonly ConcurrentDictionary<string, bool> _wanted = new(StringComparer.Ordinal);
    private readonly ConcurrentDictionary<(string Log, string Origin), SlotObjection> _damaged = [];
    private readonly CancellationTokenSource _stopping = new();
    private readonly ClusterHealth _health;
    private Task _watching = Task.CompletedTask;
    private volatile SlotEntry[] _siblings = [];

    /// <summary>It does nothing by itself before <see cref="Start"/>. It disposes of the connection.</summary>
    public ClusterStore(ClusterConnection cluster, ClusterMember member)
    {
        (Cluster, Member, _health) = (cluster, member, new ClusterHealth(this));
        Heartbeat = new ClusterHeartbeat(cluster, Beat);
        Watch = new LeaseWatch(cluster, member);
        if (member.IsReplica && member.Databases.Databases.Keys.FirstOrDefault() is { } any)
        {
            Takeovers = new(this, new(member.Databases, any), cluster.Logger) { FoundBranch = AskForOwner };
        }
    }

    public StoreInfo Info => new("etcd", $"the cluster {Cluster.Options.Name}")
    {
        DownAfter = Cluster.Lease,
        DownKind = SlotReasonKind.EtcdDown,
    };

    public ClusterConnection Cluster { get; }

    public ClusterMember Member { get; }

    public ClusterHeartbeat Heartbeat { get; }

    public LeaseWatch Watch { get; }

    public TakeoverWatch? Takeovers { get; }

    public IEnumerable<ClusterSlot> Held => _held.Select(one => one.Key);

    public IEnumerable<string> Names => Member.IsReplica ? SlotClaim.ReplicaNames(Member.Name) : [Member.Name];

    /// <summary>A slot that was just taken no longer shows that its old owner is alive.</summary>
    public IEnumerable<SlotEntry> Seen =>
        _siblings.Select(one => Holds(one.Node) ? one with { Tag = Member.Databases.SessionTag ?? "" } : one);

    StoreHeartbeat ISlotStore.Heartbeat => Heartbeat;

    string IHealthSource.Subject => Info.Name;

    public IEnumerable<string> Abandoned => Watch.Candidates
        .Where(one => Heartbeat.Failure is null && Cluster.Time.GetElapsedTime(one.Value.Since) >= one.Value.Due)
        .Select(one => one.Key).Order(StringComparer.Ordinal);

    public ClusterStore Start()
    {
        Heartbeat.Start();
        Takeovers?.Start();
        _watching = Task.Run(() => Watch.RunAsync(_stopping.Token));
        return this;
    }

    public Task CheckAsync(HealthFindings findings, CancellationToken cancellation) =>
        _health.CheckAsync(findings, cancellation);

    public Task<Dictionary<string, SlotStatus>> ListAsync(CancellationToken cancel) =>
        Task.Run(() => Member.IsReplica ? ReadSiblings().ToDictionary(one => one.Node, one => one.Status) : [], cancel);

    public Task<ISlot?> TryTakeAsync(string node, bool isOwn, CancellationToken cancel) => isOwn && !Member.IsReplica
        ? ClaimNameAsync(cancel)
        : Task.Run<ISlot?>(() => isOwn ? TryClaim(node) : TryTakeOver(node), cancel);

    /// <summary>Null when its owner is alive, another process was first, or nothing is left to do.</summary>
    public ClusterSlot? TryTakeOver(string node)
    {
        Candidate candidate = Watch.Candidates.GetValueOrDefault(node) ?? new Candidate(Cluster.Time.GetTimestamp());
        TimeSpan waited = Cluster.Time.GetElapsedTime(candidate.Since);
        try
        {
            SlotView view = Cluster.ReadSlot(node);
            if (view is not { Lease: null, Record: { } record })
            {
                Watch.Candidates.TryRemove(KeyValuePair.Create(node, candidate));
                return null;
            }

            if (Holds(node)
                || (waited < OthersFirst && Member.MissingDatabases(view.State.GetValueOrDefault).Length > 0))
            {
                candidate.Due = waited + OthersFirst;
                return null;
            }

            RequireUsable(view, Cluster.Verify());
            NodeCredentials? credentials = Member.CredentialsFor(view);
            string reason = record.Released ?? $"the lease of {record.Holder} has expired";
            ClusterSlot? slot = TryTake(view, record, reason, isOwn: false);
            if (slot is not null)
            {
                slot.Credentials = credentials;
                ClusterLog.NodeTakenOver(Cluster.Logger, Member.Name, node, slot.Record.Epoch, reason);
            }

            candidate.Objection = null;
            return slot;
        }
        catch (IOException e) when (e is not EtcdException)
        {
            if (candidate.Objection != e.Message)
            {
                ClusterLog.ClusterSlotNotTaken(Cluster.Logger, e.Message);
            }

            (candidate.Objection, candidate.Due) = (e.Message, waited + RetryPause);
            return null;
        }
    }

    /// <summary>
    /// Fences the slot's owner, whether it is alive or not. Null when the slot has changed meanwhile.
    /// </summary>
    public ClusterSlot? TryTake(SlotView view, SlotRecord record, string reason, bool isOwn) => new SlotFence(
        this, view, record with { Holder = Member.Name, Tag = Member.Databases.SessionTag ?? "" }, reason, isOwn)
        .TryTake(isOwn, default);

    public ClusterSlot Hold(ClusterSlot slot)
    {
        _held[slot] = Cluster.Time.GetTimestamp();
        return slot;
    }

    public IOException Damaged(SlotRecord slot, SlotObjection why) =>
        (_damaged[(slot.Log, slot.Origin)] = why).ToException();

    /// <inheritdoc cref="ClusterConnection.AskForOwner"/>
    public void AskForOwner(string node)
    {
        if (_wanted.TryAdd(node, true))
        {
            Heartbeat.CheckAsync();
        }
    }

    public void Released(ClusterSlot slot) => _held.TryRemove(slot, out _);

    /// <summary>The leases of slots that were not released expire.</summary>
    public async ValueTask DisposeAsync()
    {
        Heartbeat.BeginClose();
        await _stopping.CancelAsync().ConfigureAwait(false);
        Task beating = Heartbeat.StopAsync();
        Cluster.Dispose();
        await Task.WhenAll(beating, _watching, Takeovers?.DisposeAsync().AsTask() ?? Task.CompletedTask)
            .ConfigureAwait(false);
    }

    private bool Holds(string node) => Held.Any(slot => slot.Node == node);

    private void RequireUsable(SlotView view, string origin)
    {
        SlotObjection? damage = _damaged.GetValueOrDefault((view.Record!.Log, origin));
        if ((damage ?? SlotObjection.To(view.Node, view.Record, origin)) is { } why)
        {
            throw why.ToException();
        }
    }

    private void Beat()
    {
        ClusterSlot[] held = [.. Held];
        Array.ForEach(held, slot => slot.KeepAlive());
        string origin = Cluster.Verify();
        Array.ForEach(held, slot => slot.Check(origin));
        Array.ForEach(held, PassOnIfIncomplete);
        foreach ((string node, _) in _wanted)
        {
            Cluster.AskForOwner(node);
            _wanted.TryRemove(node, out _);
        }

        if (Member.IsReplica)
        {
            _siblings = [.. ReadSiblings(origin)];
        }

        if (held.Select(slot => slot.WriteFailure).OfType<IOException>().FirstOrDefault() is { } failure)
        {
            throw new EtcdException((failure as EtcdException)?.Error ?? EtcdError.Rejected, failure.Message);
        }
    }

    /// <summary>A deputy that lacks a database gives others a turn. Each turn is twice as long as the last.</summary>
    private void PassOnIfIncomplete(ClusterSlot slot)
    {
        int turns = slot.Record.Takeovers.Reverse().Skip(1).TakeWhile(one => one.Reason != Started).Count();
        if (!slot.IsOwn && _held.TryGetValue(slot, out long since)
            && Cluster.Time.GetElapsedTime(since) > FirstTurn * (1 << Math.Min(turns, DoublingsMax))
            && slot.Missing is [string missing, ..])
        {
            slot.Lose(SlotLossKind.PassedOn, missing, $"{Member.Name}");
        }
    }

    /// <summary>Slots of a later format are left out.</summary>
    /// <param name="origin">The history whose slots are trusted.</param>
    private List<SlotEntry> ReadSiblings(string? origin = null)
    {
        string prefix = $"{Member.Name}-r";
        TxnResponse read = Cluster.Read(Ops.GetAll(Cluster.Keys.Slot(prefix)), Ops.GetAll(Cluster.Keys.Lease(prefix)));
        Dictionary<string, string> leases = read.Rows(1).ToDictionary(Ops.Name, row => row.Value.ToStringUtf8());
        List<SlotEntry> slots = [];
        foreach (Mvccpb.KeyValue row in read.Rows(0).Where(row => Member.MayTakeOver(row.Name())))
        {
            try
            {
                SlotRecord record = SlotRecord.Parse(row.Value.ToStringUtf8())!;
                SlotStatus status = !leases.TryGetValue(row.Name(), out string? lease) ? SlotStatus.Unfinished
                    : lease == ClusterKeys.Free ? SlotStatus.Free
                    : SlotStatus.Taken;
                slots.Add(new SlotEntry(record.IdentityOf(row.Name()), status, record.Tag)
                {
                    IsTrusted = record.Origin == origin,
                });
            }
            catch (IOException)
            {
                // It is reported when it needs a takeover.
            }
        }

        return slots;
    }
}
