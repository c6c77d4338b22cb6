using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using Ccr.CcrManager;
using Ccr.Client;
using Ccr.Common.Utilities;
using Ccr.Protocol.Names;
using Ccr.Resources.Xa;
using Microsoft.Extensions.Logging;

namespace Ccr.Resources.Databases;

/// <summary>
/// A replica's part in the transactions that begin while the log store is down (ADR 0031). It assigns the IDs of this
/// process's transactions, finishes the branches that any replica has left, and deletes their decisions. It needs
/// neither a slot nor a manager. Without an outage, it searches once for old decisions, and then only inspects the
/// results of other components' scans.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "Its token source has no timer.")]
internal sealed class StandaloneRecovery(DatabaseCatalog catalog, ILogger logger)
{
    private readonly PeriodicJob _job =
        new("the recovery without the log store", TimeSpan.FromSeconds(1), catalog.Time, logger);

    private readonly ConcurrentDictionary<SqlDatabase, StandaloneWatch> _watches = [];
    private readonly ConcurrentDictionary<CcrDatabase, SqlDatabase> _used = [];
    private readonly ConcurrentDictionary<AtomicActionId, bool> _active = [];
    private readonly ConcurrentDictionary<StandaloneIdentity, bool> _unswept = [];
    private readonly CancellationTokenSource _stopping = new();

    // No log keeps these transaction IDs unique, so they start at random. A decision's key has 24 bits for the epoch,
    // and 48 bits for the counter.
    private readonly uint _epoch = (uint)Random.Shared.Next(1, 1 << 24);
    private long _counter = Random.Shared.NextInt64(1L << 47);
    private long _sweepAtMs;
    private volatile StandaloneIdentity? _identity;
    private volatile bool _hasOutage, _isSweepDue = true;
    private Task _running = Task.CompletedTask, _sweeping = Task.CompletedTask;

    public TimeProvider Time => catalog.Time;

    /// <summary>The node name in the IDs of the application's transactions without the log.</summary>
    public NodeName Node { get; } = catalog.Node!.Value;

    public bool HasOutage => _hasOutage;

    /// <summary>A transaction of this process may have left a branch.</summary>
    public bool HasOwnBranches => _watches.Values.Any(one => one.HasOwn);

    public DecisionLookup Decisions => field ??= new(() => All.Select(one => new KnownDatabase(one)), Options.OnePhase);

    public SessionTerminator Sessions => field ??= new(catalog, logger, _stopping.Token);

    /// <summary>Returns the manager of this process, while it has one.</summary>
    public Func<ManagerIdentity?>? OwnManager { get; init; }

    private DatabasesOptions Options => catalog.Options;

    private SqlDatabase[] All =>
        [.. catalog.Definitions.Where(MayHaveBranches).Select(one => catalog[one]).Union(_used.Values)];

    /// <summary>
    /// The node name for transactions without the log. Slots are numbered from 1, so no slot has this name.
    /// </summary>
    public static NodeName NodeOf(string application) => NodeName.Parse($"{SlotNames.SharedNameOf(application)}-r0");

    public void Start(Func<bool> hasOutage)
    {
        catalog.Scanned = OnScanned;
        _job.Wake();
        _running = _job.RunAsync(stop => TickAsync(hasOutage(), stop), _stopping.Token);
    }

    /// <summary>
    /// Returns an identity that has not expired. Concurrent callers may get different identities, which does no harm.
    /// </summary>
    public IStandaloneIdentity CurrentIdentity()
    {
        _isSweepDue = true;
        return _identity is { IsExpired: false } current ? current : _identity = new(this, Options.SessionTag!);
    }

    public AtomicActionId Begin()
    {
        AtomicActionId action =
            new(AeTitle.Of(Node), Suffix.OfCounter(_epoch, (ulong)Interlocked.Increment(ref _counter)));
        _active[action] = true;
        return action;
    }

    public void End(AtomicActionId action, IEnumerable<SqlDatabase> mayHaveBranches)
    {
        _active.TryRemove(action, out _);
        foreach (StandaloneWatch watch in mayHaveBranches.Select(WatchOf))
        {
            watch.HasOwn = true;
            watch.Watch();
        }
    }

    /// <inheritdoc cref="IStandaloneIdentity.ShowProcessAsync"/>
    public Task ShowProcessAsync(string database, CancellationToken cancel)
    {
        // A session in any database is enough. The branch's own database has just responded.
        StandaloneWatch? watch = _hasOutage
            ? _watches.Select(one => one.Value).MaxBy(one => (one.Database.Name == database, one.Poll.SentAtMs))
            : null;
        return watch is { Poll: { IsDue: true } poll } ? poll.RestoreAsync(cancel) : Task.CompletedTask;
    }

    public bool IsActive(AtomicActionId action) => _active.ContainsKey(action);

    public bool IsOwn(XaName name) => StandaloneIdentity.TagOf(name) == Options.SessionTag;

    /// <summary>
    /// True for a branch of this application that no log decides. That includes a branch that a one-phase database
    /// decides, because the owner of the branch's slot may lack that database.
    /// </summary>
    public bool IsOfApplication(PreparedBranch branch) => branch is { IsHere: true, Managed: { } name }
        && (name.DeciderOrigin is not null ? name.Manager.Node == Node
            : Options.OnePhase.Count > 0 && OutcomeTable.MayDecide(branch.DecidedAt)
                && SlotNames.AreOfOneApplication(name.Manager.Node, Node)
                && (_hasOutage || name.Manager != OwnManager?.Invoke()));

    /// <summary>Schedules the cleanup of an identity that has decisions in one-phase databases.</summary>
    public void SweepLater(StandaloneIdentity identity) => _unswept.TryAdd(identity, true);

    /// <summary>
    /// Adds a database in which a transaction begins a branch. The database may not be registered anywhere yet.
    /// </summary>
    /// <exception cref="IOException">
    /// The program has another database of that name, which recovery would scan instead.
    /// </exception>
    public SqlDatabase Add(CcrDatabase database) =>
        _used.GetOrAdd(database, static (one, recovery) => recovery.Find(one), this);

    /// <summary>Deletes old decisions. After a failure the next sweep tries again.</summary>
    public async Task SweepAsync()
    {
        bool isMoreToDo = await new StandaloneCleanup(All, Node, Time).RunAsync(_stopping.Token).ConfigureAwait(false);
        foreach (StandaloneIdentity identity in _unswept.Keys)
        {
            Task onePhase = identity.CleanUpOnePhaseAsync(Options.OnePhase, _stopping.Token);
            await onePhase.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            _ = onePhase.IsCompletedSuccessfully && identity.IsOver && _unswept.TryRemove(identity, out _);
        }

        _ = (isMoreToDo || !_unswept.IsEmpty) && (_isSweepDue = true);
    }

    /// <summary>Waits until the branches that are prepared now are finished, or are known to stay.</summary>
    /// <param name="hasOutage">The store is down, so no manager has scanned the databases.</param>
    /// <param name="store">The store's database. It is not waited for during an outage.</param>
    /// <param name="timeout">Ends the wait.</param>
    public Task FinishAsync(bool hasOutage, string? store, CancellationToken timeout)
    {
        SetOutage(hasOutage);
        return Task.WhenAll(_watches.Values.Where(one => !hasOutage || one.Database.Name != store)
            .Select(one => one.FinishAsync(_stopping.Token, timeout)));
    }

    /// <summary>Finishes the branches that this process has left, because there may be no other replica.</summary>
    public async Task StopAsync(CancellationToken forceStop)
    {
        await _stopping.CancelAsync().ConfigureAwait(false);
        await _running.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await Task.WhenAll(_watches.Values.Where(one => one.HasOwn).Select(async one =>
        {
            await one.CurrentScan.ConfigureAwait(false);
            await one.ScanOnceAsync(isLast: true, forceStop).ConfigureAwait(false);
        })).ConfigureAwait(false);
    }

    /// <summary>
    /// False for a tenant's database, whose branches no database decides. Also false for a database with a custom
    /// driver, because a program's branches use the usual drivers.
    /// </summary>
    private bool MayHaveBranches(DatabaseDefinition one) => one.Driver.Length == 0 && !Options.IsTenant(one.Name);

    private void OnScanned(SqlDatabase database, IReadOnlyList<PreparedBranch> shown)
    {
        if (shown.Any(IsOfApplication) && All.Contains(database))
        {
            _isSweepDue = true;
            WatchOf(database).Watch();
        }
    }

    /// <summary>Starts the scans and the sweep that are due. None of them is awaited, so none delays another.</summary>
    private Task TickAsync(bool hasOutage, CancellationToken stop)
    {
        SetOutage(hasOutage);
        _watches.Values.ToList().ForEach(watch => watch.TickAsync(stop));
        if (_isSweepDue && _sweeping.IsCompleted && Time.NowMs() >= _sweepAtMs)
        {
            (_isSweepDue, _sweepAtMs) = (false, Time.NowMs() + DatabaseLimits.SweepMs);
            _sweeping = SweepAsync();
        }

        return Task.CompletedTask;
    }

    private void SetOutage(bool hasOutage)
    {
        _hasOutage = hasOutage;
        foreach (DatabaseDefinition database in hasOutage ? catalog.Configured.Where(MayHaveBranches) : [])
        {
            _isSweepDue = true;
            WatchOf(catalog[database]).Watch();
        }
    }

    private SqlDatabase Find(CcrDatabase database)
    {
        DatabaseDefinition requested =
            new(database.Name, Options.Kinds.Find(database.Kind)!.Name, database.Connection, "", "");
        DatabaseDefinition known =
            catalog.Definitions.FirstOrDefault(one => one.Name == requested.Name && MayHaveBranches(one)) ?? requested;
        return known.Kind == requested.Kind
            && ProgramDatabases.HaveOneAddress(known, requested, Options.Drivers[known.Kind])
            ? catalog[known]
            : throw new IOException($"The program has another database named {requested.Name}.");
    }

    private StandaloneWatch WatchOf(SqlDatabase database) => _watches.GetOrAdd(database, one => new(this, one, logger));
}
