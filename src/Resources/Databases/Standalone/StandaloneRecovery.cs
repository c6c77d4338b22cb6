using System.Collections.Concurrent;
using Ccr.CcrManager;
using Ccr.Client;
using Ccr.Protocol.Names;
using Ccr.Resources.Xa;
using Microsoft.Extensions.Logging;

namespace Ccr.Resources.Databases;

/// <summary>
/// A replica's part in the transactions that begin while the log store is down (ADR 0031). It numbers its own, finishes
/// those that any replica has left, and deletes their decisions. It needs neither a slot nor a manager. Without an
/// outage it looks once for old decisions, and then only at the scans of others.
/// </summary>
internal sealed class StandaloneRecovery(DatabasesOptions options, string application, ILogger logger)
    : IAsyncDisposable
{
    /// <summary>A field, because the generated configuration binder follows every property.</summary>
    public readonly TimeProvider Time = options.Time;

    private readonly PeriodicJob _job =
        new("the recovery without the log store", TimeSpan.FromSeconds(1), options.Time, logger);

    private readonly DatabaseDrivers _drivers = new(options, options.Time);
    private readonly DatabaseDefinition[] _configured = options.Definitions;
    private readonly ConcurrentDictionary<DatabaseDefinition, Lazy<StandaloneWatch>> _watches = [];
    private readonly ConcurrentDictionary<CcrDatabase, StandaloneDatabase> _used = [];
    private readonly ConcurrentDictionary<AtomicActionId, bool> _active = [];
    private readonly ConcurrentDictionary<StandaloneIdentity, bool> _unswept = [];
    private readonly CancellationTokenSource _stopping = new();

    // No log keeps transaction IDs apart, so they start at random. A decision's key has 24 and 48 bits for these.
    private readonly uint _epoch = (uint)Random.Shared.Next(1, 1 << 24);
    private long _counter = Random.Shared.NextInt64(1L << 47);
    private long _sweepAtMs;
    private volatile StandaloneIdentity? _identity;
    private volatile bool _hasOutage, _isSweepDue = true;
    private Task _running = Task.CompletedTask, _sweeping = Task.CompletedTask;

    /// <summary>The owner of the application's standalone transactions. Slots are numbered from 1.</summary>
    public NodeName Node { get; } = NodeName.Parse($"{SlotNames.SharedNameOf(application)}-r0");

    public bool HasOutage => _hasOutage;

    /// <inheritdoc cref="DatabasesOptions.OnePhase"/>
    public IReadOnlyList<OutcomeTable> OnePhase() => options.OnePhase;

    /// <summary>Returns the manager of this process, while it has one.</summary>
    public Func<ManagerIdentity?>? OwnManager { get; init; }

    public StandaloneDatabase[] All => [.. Known.Select(one => WatchOf(one).Database).Union(_used.Values)];

    /// <summary>No database decides for a tenant's, and a program's branches use the usual drivers.</summary>
    private IEnumerable<DatabaseDefinition> Known => _configured.Concat(options.Added.All)
        .Where(one => one.Driver.Length == 0 && !options.IsTenant(one.Name));

    private IEnumerable<StandaloneWatch> Watches =>
        _watches.Values.Where(one => one.IsValueCreated).Select(one => one.Value);

    public void Start(Func<bool> hasOutage)
    {
        _job.Wake();
        _running = _job.RunAsync(stop => TickAsync(hasOutage(), stop), _stopping.Token);
    }

    /// <summary>Two callers may get different ones, which does no harm.</summary>
    public IStandaloneIdentity CurrentIdentity()
    {
        _isSweepDue = true;
        return _identity is { IsExpired: false } current ? current : _identity = new(this, options.SessionTag!);
    }

    public AtomicActionId Begin()
    {
        AtomicActionId action =
            new(AeTitle.Of(Node), Suffix.OfCounter(_epoch, (ulong)Interlocked.Increment(ref _counter)));
        _active[action] = true;
        return action;
    }

    public void End(AtomicActionId action, IEnumerable<StandaloneDatabase> mayHaveBranches)
    {
        _active.TryRemove(action, out _);
        foreach (StandaloneWatch watch in mayHaveBranches.Select(one => WatchOf(one.Definition)))
        {
            watch.HasOwn = true;
            watch.Watch();
        }
    }

    public bool IsActive(AtomicActionId action) => _active.ContainsKey(action);

    public bool IsOwn(XaName name) => StandaloneIdentity.TagOf(name) == options.SessionTag;

    /// <summary>
    /// No log decides the branch of a one-phase database either. Its slot's owner may lack that database.
    /// </summary>
    public bool IsOfApplication(PreparedBranch branch) => branch is { IsHere: true, Managed: { } name }
        && (name.DeciderOrigin is not null ? name.Manager.Node == Node
            : options.OnePhase.Count > 0 && OutcomeTable.MayDecide(branch.DecidedAt)
                && SlotNames.AreOfOneApplication(name.Manager.Node, Node)
                && (_hasOutage || name.Manager != OwnManager?.Invoke()));

    /// <summary>The identity has decisions in one-phase databases.</summary>
    public void SweepLater(StandaloneIdentity identity) => _unswept.TryAdd(identity, true);

    /// <summary>Takes the result of another scan.</summary>
    public void Saw(string database, IReadOnlyList<PreparedBranch> shown)
    {
        if (shown.Any(IsOfApplication) && Known.FirstOrDefault(one => one.Name == database) is { } definition)
        {
            _isSweepDue = true;
            WatchOf(definition).Watch();
        }
    }

    /// <summary>A database in which a transaction begins a branch. It may not be registered anywhere yet.</summary>
    /// <exception cref="IOException">Recovery would look into another database.</exception>
    public StandaloneDatabase Add(CcrDatabase database) => _used.GetOrAdd(database, static (one, recovery) =>
        recovery.WatchOf(recovery.DefinitionOf(one)).Database, this);

    /// <summary>The database that a branch's name refers to, or null.</summary>
    public async Task<StandaloneDatabase?> FindDeciderAsync(DecisionPlace place, CancellationToken cancel)
    {
        StandaloneDatabase[] all = All;
        StandaloneDatabase? found = Array.Find(all, one => place.MayBe(one.Number));
        using CancellationTokenSource enough = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        await Parallel.ForEachAsync(
            found is null ? all : [], new ParallelOptions { MaxDegreeOfParallelism = DatabaseLimits.QuestionsAtOnce },
            async (database, _) =>
            {
                Task<ulong> asking = database.ReadNumberAsync(enough.Token);
                await ((Task)asking).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                if (asking.IsCompletedSuccessfully && place.MayBe(await asking.ConfigureAwait(false)))
                {
                    found = database;
                    await enough.CancelAsync().ConfigureAwait(false); // the store's database may never answer
                }
            }).ConfigureAwait(false);
        return found;
    }

    /// <summary>Deletes old decisions. After a failure the next sweep tries again.</summary>
    public async Task SweepAsync()
    {
        Task<bool> sweep = new StandaloneSweep(this, _stopping.Token).RunAsync();
        await ((Task)sweep).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        foreach (StandaloneIdentity identity in _unswept.Keys)
        {
            Task onePhase = identity.SweepOnePhaseAsync(_stopping.Token);
            await onePhase.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            _ = onePhase.IsCompletedSuccessfully && identity.IsOver && _unswept.TryRemove(identity, out _);
        }

        if (!_unswept.IsEmpty || !sweep.IsCompletedSuccessfully || await sweep.ConfigureAwait(false))
        {
            _isSweepDue = true;
        }
    }

    /// <summary>Waits until the branches that are prepared now are finished, or are known to stay.</summary>
    /// <param name="hasOutage">The store is down, so no manager has scanned the databases.</param>
    /// <param name="store">The store's database. It is not waited for during an outage.</param>
    /// <param name="enough">Ends the wait.</param>
    public Task FinishAsync(bool hasOutage, string? store, CancellationToken enough)
    {
        NoteOutage(hasOutage);
        return Task.WhenAll(Watches.Where(one => !hasOutage || one.Database.Name != store)
            .Select(one => one.FinishAsync(_stopping.Token, enough)));
    }

    /// <summary>Ends the open transactions of a process in all databases, as the takeover of a slot does.</summary>
    public void EndSessions(string tag)
    {
        foreach (StandaloneDatabase database in All)
        {
            WatchOf(database.Definition).EndSessions(tag);
        }
    }

    /// <summary>Finishes what this process has left, because there may be no other replica.</summary>
    public async Task StopAsync(CancellationToken hurry)
    {
        await EndAsync().ConfigureAwait(false);
        await Task.WhenAll(Watches.Where(one => one.HasOwn).Select(one => one.TurnAsync(isLast: true, hurry)))
            .ConfigureAwait(false);
    }

    public async ValueTask DisposeAsync()
    {
        await EndAsync().ConfigureAwait(false);
        await Task.WhenAll(Watches.Select(one => one.Database.Database.DisposeAsync().AsTask())).ConfigureAwait(false);
        await _drivers.DisposeAsync().ConfigureAwait(false);
    }

    private async Task EndAsync()
    {
        await _stopping.CancelAsync().ConfigureAwait(false);
        await _running.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await Task.WhenAll([_sweeping, .. Watches.Select(one => one.Turn)])
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>Starts the scans and the sweep that are due. It waits for none of them.</summary>
    private Task TickAsync(bool hasOutage, CancellationToken stop)
    {
        NoteOutage(hasOutage);

        foreach (StandaloneWatch watch in Watches)
        {
            _ = watch.TickAsync(stop);
        }

        if (_isSweepDue && _sweeping.IsCompleted && Time.NowMs() >= _sweepAtMs)
        {
            (_isSweepDue, _sweepAtMs) = (false, Time.NowMs() + DatabaseLimits.SweepMs);
            _sweeping = SweepAsync();
        }

        return Task.CompletedTask;
    }

    private void NoteOutage(bool hasOutage)
    {
        _hasOutage = hasOutage;
        foreach (DatabaseDefinition database in hasOutage ? Known.Intersect(_configured) : [])
        {
            _isSweepDue = true;
            WatchOf(database).Watch();
        }
    }

    private DatabaseDefinition DefinitionOf(CcrDatabase database)
    {
        DatabaseDefinition asked =
            new(database.Name, options.Kinds.Find(database.Kind)!.Name, database.Connection, "", "");
        return Known.FirstOrDefault(one => one.Name == asked.Name) is not { } known ? asked
            : known.Kind == asked.Kind && ProgramDatabases.HaveOneAddress(known, asked, options.Drivers[known.Kind])
                ? known
            : throw new IOException($"The program has another database named {asked.Name}.");
    }

    private StandaloneWatch WatchOf(DatabaseDefinition database) => _watches.GetOrAdd(
        database, one => new(() => new(this, Open(one), logger))).Value;

    private StandaloneDatabase Open(DatabaseDefinition database)
    {
        DatabaseKind kind = options.Kinds.Find(database.Kind)!;
        return new StandaloneDatabase(
            database, kind, (SqlDatabase)_drivers.Open(database, Node),
            kind.Dialect.DecisionsOf(_drivers.Connector(database, Node, null))!,
            string.Join('/', ProgramDatabases.AddressOf(database, options.Drivers[database.Kind])));
    }
}
