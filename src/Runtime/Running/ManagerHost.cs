using Ccr.CcrManager;
using Ccr.Client;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.Resources.Databases;
using Ccr.Resources.Xa;
using Microsoft.Extensions.Hosting;

namespace Ccr;

/// <summary>
/// Hosts the manager inside a program. It opens the store that <see cref="StoreChoice"/> names, and starts a
/// <see cref="SlotRunner"/> on that store. It passes the queries of transactions to the <see cref="SlotOwner"/>.
/// </summary>
internal sealed partial class ManagerHost : IManagerHost, IAsyncDisposable
{
    private readonly CcrSetup _setup;
    private readonly IHostApplicationLifetime? _lifetime;
    private readonly ApplicationRecovery _recovery;
    private SocketDirectory? _sockets;

    public ManagerHost(CcrSetup setup, IHostApplicationLifetime? lifetime)
    {
        (_setup, _lifetime, _choice) = (setup, lifetime, StoreChoice.Of(setup.Store));

        Runner = new(setup.Time) { OutageLimit = TimeSpan.FromMilliseconds(setup.Settings.RecoveryTimeoutMs) };
        _recovery = new ApplicationRecovery(setup, Runner);
    }

    public SlotRunner Runner { get; }

    /// <summary>
    /// True if the program also runs while it has no manager. The next manager may then have another log.
    /// </summary>
    public bool MayBeAbsent => _sockets is not null;

    public bool IsChosen => _choice.Kind != StoreKind.Unknown;

    /// <summary>Recovers the logs that earlier runs have left in the default directory.</summary>
    public Adoption? OldLogs { get; private set; }

    /// <summary>Recovers slots in the program's other databases. Null unless the log is in a database.</summary>
    public OtherStores? OtherStores { get; private set; }

    public NodeLayout Layout { get; private set; } = null!;

    public string Socket => Layout.ManagerSocket;

    /// <summary>The directory of the manager's socket; empty when none could be created.</summary>
    public string NodeFolder => Layout == _sockets?.Layout && !_sockets.Exists ? "" : Layout.Root;

    public string? Database { get; private set; }

    public CancellationToken Outage => Database is null ? default : Runner.Outage;

    public ManagerIdentity? Identity => Runner.Ask(static owner => owner.Manager);

    public ManagerIdentity? SlotOwner => Database is null ? null : Identity;

    public Client.Settings.IServiceNetwork? Network => _setup.Network;

    public Client.Ending.DeclinedOffers Declined => field ??= new(_setup.Time);

    public string? WhyUnavailable => Runner.Ask(static owner => owner.WhyUnavailable)?.ToString();

    /// <summary>
    /// The store's health problem. Null while the store works, or is not needed yet. A manager reports its own failure.
    /// </summary>
    public HealthProblem? StoreProblem => !_choice.IsPostponed
        && Runner.Ask(static owner => owner.WhyUnhealthy) is { Kind: not SlotReasonKind.ManagerFailed } why
            ? (Runner.Store?.Info ?? new("", "")).Unreachable(why)
            : null;

    /// <summary>Makes this the manager of a database's transactions.</summary>
    public void Attach(XaDatabase database)
    {
        (database.Host, database.SessionTag) = (this, MayBeAbsent ? _setup.Recovery.SessionTag : null);
        database.Replicated = () => _setup.Recovery.Catalog.ReplicatedOf(database.Name);
        database.Standbys = _setup.Recovery.Catalog.StandbysOf(database.Name, database.TwoPhase);
    }

    public Outcome? OutcomeOf(ManagerIdentity manager, AtomicActionId action) =>
        Runner.Ask(owner => owner.OutcomeOf(manager, action));

    public long? CallPlaceOf(string database) => (Runner.Store as SqlSlotStore)?.Databases.CallPlaceOf(database);

    public string? WhyFenced(ManagerIdentity manager) => Runner.Ask(owner => owner.WhyFenced(manager))?.ToString();

    public void Ended() => Runner.Tell(static owner => owner.Used());

    public void DatabaseDecided(ManagerIdentity manager, CcrOutcome outcome, TimeSpan duration) =>
        ManagerMeter.RecordDuration(manager.Node.Value, isRoot: true, outcome.IsCommitted, duration.TotalSeconds);

    public ValueTask PrepareAsync(bool isNeeded, CancellationToken cancellation) => IsChosen
        ? Runner.PrepareAsync(isNeeded, cancellation)
        : new ValueTask(ChooseForCallerAsync(isNeeded).WaitAsync(cancellation));

    /// <inheritdoc cref="ApplicationRecovery.EndStartAsync"/>
    public Task EndStartAsync(CancellationToken cancellation) =>
        MayBeAbsent ? Task.CompletedTask : _recovery.EndStartAsync(cancellation);

    /// <inheritdoc cref="ApplicationRecovery.HasInterruptedCommits"/>
    public void CutCommits() => _recovery.HasInterruptedCommits = true;

    /// <summary>True if a stop has something to finish in the databases.</summary>
    public async Task<bool> HasWorkAsync() => _recovery.HasInterruptedCommits
        || StandaloneRecovery is { HasOwnBranches: true }
        || await ApplicationRecovery.HasWorkAsync([.. _recovery.Managers, .. OldLogs?.Adopted ?? []])
            .ConfigureAwait(false);

    /// <summary>Finishes what the program has left to the manager, and releases its slots.</summary>
    public async Task StopAsync(CancellationToken forceStop)
    {
        await StopChoosingAsync().ConfigureAwait(false);
        await Runner.StopClaimingAsync().ConfigureAwait(false);
        await (OtherStores?.DisposeAsync().AsTask() ?? Task.CompletedTask).ConfigureAwait(false);
        await (StandaloneRecovery?.StopAsync(forceStop) ?? Task.CompletedTask).ConfigureAwait(false);
        try
        {
            await Task.WhenAll(StopOldLogsAsync(forceStop), _recovery.StopAsync(forceStop)).ConfigureAwait(false);
        }
        catch (IOException e) when (MayBeAbsent)
        {
            HostingLog.LeftBehind(_setup.Logger, e.Message); // the slot is not marked as free
        }
    }

    /// <summary>Call <see cref="StopAsync"/> first.</summary>
    public async ValueTask DisposeAsync()
    {
        await (OtherStores?.DisposeAsync().AsTask() ?? Task.CompletedTask).ConfigureAwait(false);
        await Runner.DisposeAsync().ConfigureAwait(false);
        _sockets?.Dispose();
    }

    public async Task BeforeUseAsync(string database, AtomicAction? action, CancellationToken cancellation)
    {
        if (Runner.Ask(static owner => owner.WasPaused))
        {
            await Runner.PrepareAsync(isNeeded: true, cancellation).ConfigureAwait(false);
        }

        if (WhyUnavailable is { } why)
        {
            if (action is not { AtManager.IsUnknown: true }
                || !Runner.Ask(owner => owner.HasOutage && owner.Manager == action.Manager))
            {
                throw new CcrManagerLostException(why);
            }

            action.AtManager.WhyNoLog = why; // a database may still decide it
        }

        try
        {
            await _recovery.BeforeUseAsync(database, Outage).WaitAsync(cancellation).ConfigureAwait(false);
        }
        catch (Exception e)
            when (MayBeAbsent && e is IOException or OperationCanceledException
                && !cancellation.IsCancellationRequested)
        {
            throw new CcrManagerLostException(WhyUnavailable ?? e.Message, e);
        }
    }
}
