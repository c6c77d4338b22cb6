using System.Collections.Concurrent;
using Ccr.CcrManager;
using Ccr.CcrManager.Health;
using Ccr.Client;
using Ccr.Clustering;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.Resources.Databases;

namespace Ccr;

/// <summary>A cluster as the store of an application's replicas. It also ends the sessions of fenced ones.</summary>
internal sealed class EtcdReplicaStore : IReplicaStore, ISlotStore, IHealthSource
{
    private const int EndedLogsKept = 8;

    /// <summary>After a fence, a PREPARE of this process may still be on its way for so long.</summary>
    private static readonly TimeSpan LatePrepares = TimeSpan.FromSeconds(30);

    private readonly ClusterStore _store;
    private readonly StoreDatabases? _databases;
    private readonly ConcurrentQueue<BatchLog> _ownLogs = [];
    private readonly CancellationTokenSource _stopping = new();

    public EtcdReplicaStore(ClusterOptions options, CcrSetup setup, string application, SocketDirectory directory)
    {
        ClusterMember member = new(SlotNames.SharedNameOf(application), directory.Layout)
        {
            IsReplica = true,
            HasDirectory = directory.Exists,
            Databases = setup.Recovery,
        };
        _databases = setup.Recovery.Databases.Keys.FirstOrDefault() is { } any ? new(setup.Recovery, any) : null;
        _store = new ClusterStore(new ClusterConnection(options, setup.Logger), member).Start();
    }

    public string Place => $"the cluster {_store.Cluster.Options.Name}";

    public ISlotStore Slots => this;

    public Task First => _store.Heartbeat.First;

    public IOException? Failure => _store.Heartbeat.Failure;

    public string? Denial => Failure is EtcdException { Error: EtcdError.Rejected } denied ? denied.Message : null;

    public TimeSpan Silence => _store.Heartbeat.Silence;

    public bool IsDown => Silence > _store.Cluster.Lease;

    public string? WhyDown => IsDown ? Failure?.Message ?? "etcd has not answered for a whole lease." : null;

    public ClusterConnection Cluster => _store.Cluster;

    public IEnumerable<string> Abandoned => _store.Abandoned;

    public void AfterEachBeat(Action action) => _store.Heartbeat.AfterBeat = action;

    public Task LookAsync(bool isNeeded) => _store.Heartbeat.Hurry();

    public Outcome? OutcomeOf(ManagerIdentity manager, AtomicActionId action) =>
        _ownLogs.FirstOrDefault(log => log.Self == manager) is { } log ? log.Commits.Of(action) : Outcome.InDoubt;

    public async Task<ISlot> ClaimAsync(string? behind, CancellationToken cancel)
    {
        ClusterSlot slot = (ClusterSlot)await _store.ClaimAsync(behind, cancel).ConfigureAwait(false);
        _ = _ownLogs.LastOrDefault() is { } fenced ? HaveScannedAsync(fenced.Self.Node.Value) : null;
        _ownLogs.Enqueue(slot.Log);
        _ = _ownLogs.Count > EndedLogsKept && _ownLogs.TryDequeue(out _);
        _ = EndSessionsAsync(slot);
        return slot;
    }

    public async Task<ISlot?> TryTakeOverAsync(string node, CancellationToken cancel)
    {
        ISlot? slot = await _store.TryTakeOverAsync(node, cancel).ConfigureAwait(false);
        _ = slot is ClusterSlot taken ? EndSessionsAsync(taken) : null;
        return slot;
    }

    public Task CheckAsync(HealthFindings findings, CancellationToken cancellation) =>
        new ClusterHealth(_store).CheckAsync(findings, cancellation);

    public void BeginClose() => _store.BeginClose();

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync().ConfigureAwait(false);
        await _store.DisposeAsync().ConfigureAwait(false);
        await (_databases?.DisposeAsync().AsTask() ?? Task.CompletedTask).ConfigureAwait(false);
    }

    /// <summary>This process may have prepared a branch after the slot's next owner had freed the slot.</summary>
    private async Task HaveScannedAsync(string node)
    {
        _store.AskForOwner(node);
        await Task.Delay(LatePrepares, _stopping.Token).ConfigureAwait(false);
        _store.AskForOwner(node);
    }

    /// <summary>Open transactions keep their locks, and MariaDB keeps a prepared branch for its session.</summary>
    private async Task EndSessionsAsync(ClusterSlot slot)
    {
        string tag = slot.Record.Takeovers[^1].Tag;
        while (_databases is not null && tag.Length == _databases.Tag.Length && tag.All(char.IsAsciiHexDigit)
            && tag != _databases.Tag && _store.Held.Contains(slot)
            && await _databases.EndSessionsAsync([tag], _stopping.Token).ConfigureAwait(false) is [_, ..]
            && !slot.IsOwn)
        {
            await Task.Delay(_store.Cluster.Lease, _stopping.Token).ConfigureAwait(false);
        }
    }
}
