using Ccr.Artemis.Replication.Backup;
using Ccr.Artemis.Storage.Files;
using Ccr.Client;
using Ccr.Transport;

namespace Ccr.Artemis;

/// <summary>
/// Stores the checkpoints of a group that runs on another node. It is a branch of each checkpoint's transaction, so a
/// checkpoint commits on both nodes or on neither. It registers under the name that the group's checkpoint server would
/// have on this node, so that a restart here finds the prepared branches.
/// </summary>
internal sealed class BackupServer : IAsyncDisposable
{
    internal const string Kind = "artemis-backup";

    /// <summary>For a primary that has just started: the findings so far may be about its previous program.</summary>
    private static readonly StatusProblem NotChecked =
        new(StatusProblem.Starting, "The running program has not been checked yet.");

    private readonly CheckpointServerOptions _options;
    private readonly BackupReplica _replica;
    private readonly BackupHandler _handler;
    private readonly BackupDispatcher _dispatcher;
    private readonly FrameListener _listener;
    private readonly Failover _failover;
    private readonly StatusPublisher _status;
    private readonly SettingsCheck _settings;
    private readonly Task _probing;
    private readonly CancellationTokenSource _stopping = new();
    private Task _preparing = Task.CompletedTask;
    private Task? _keepingDoor;
    private WarmStandby? _standby;
    private Task _warming = Task.CompletedTask;
    private int _disposed;

    private BackupServer(
        CheckpointServerOptions options, BackupReplica replica, string listen, FrameListenerOptions listening)
    {
        (_options, _replica, _handler) = (options, replica, replica.Handler);
        _failover = new Failover(options, replica.Store);
        _dispatcher = new BackupDispatcher(options, replica);
        _listener = FrameListener.Start("tcp:" + listen, _dispatcher, listening);
        _status = new StatusPublisher(options, "backup");
        _handler.OwnStatus = () => _status.Own;
        _dispatcher.Serve(_listener.Address, _status);
        _settings = new SettingsCheck(options, isBackup: true);
        _status.Start(empty => WithSettings(Check(empty)), WithPrimary);
        _probing = Task.Run(() => _failover.ProbeWitnessAsync(_stopping.Token));
    }

    /// <summary>The Server's name, with which a transaction enlists it.</summary>
    public string Name => _options.ServerName;

    /// <summary>The address that receives checkpoints, "tcp:HOST:PORT".</summary>
    public string Address => _listener.Address;

    /// <summary>
    /// Completes when the Server has registered with the manager, and has reported its in-doubt branches.
    /// </summary>
    public Task Registered => _replica.Registered;

    internal GroupStore Store => _replica.Store;

    internal PrimaryMonitor Monitor => _handler.Monitor;

    /// <inheritdoc cref="BackupLag.Loss"/>
    internal string? Loss => _failover.Loss;

    /// <summary>Whether a fence command takes the place of a witness.</summary>
    internal bool HasFence { get; set; }

    /// <summary>
    /// Waits until the primary has been silent for a time, or has reported its program's exit. A primary that has never
    /// been heard is not considered lost.
    /// </summary>
    /// <returns>The program's exit code, or null if the primary is silent.</returns>
    public Task<int?> LostAsync(TimeSpan silence, CancellationToken cancellation = default) =>
        _handler.Monitor.LostAsync(silence, cancellation);

    /// <summary>Whether the group has a witness, according to its primary.</summary>
    public bool HasWitness => File.Exists(_options.Folder.PairingFile);

    /// <summary>
    /// Asks the witness whether this node may take over. If it may, it must: no other node can any more.
    /// </summary>
    /// <param name="silence">How long the primary must have been silent.</param>
    /// <param name="cancellation">Cancels the wait.</param>
    /// <returns>Null if this node has won, otherwise the reason why it may not take over.</returns>
    public Task<string?> ClaimAsync(TimeSpan silence, CancellationToken cancellation = default) =>
        _failover.ClaimAsync(() => _handler.Monitor.IsOver(silence, out int? code) && code is null, cancellation);

    /// <summary>Prepares a fast failover as soon as the primary has sent the group's settings.</summary>
    /// <param name="doorCommand">See <see cref="CheckpointServerOptions.DoorCommand"/>.</param>
    /// <param name="learnt">Receives the group's settings.</param>
    public void StandBy(IReadOnlyList<string> doorCommand, Action<GroupSettings> learnt)
    {
        if (HasWitness && GroupSettings.Read(_options.Folder) is { } stored)
        {
            Prepare(stored); // an idle primary sends no settings
        }

        _handler.Learnt = settings =>
        {
            learnt(settings);
            Prepare(settings);
        };

        void Prepare(GroupSettings settings) =>
            _preparing = PrepareAsync(_preparing, _options with { Settings = settings, DoorCommand = doorCommand });
    }

    /// <summary>Prepares for a take-over until this server is disposed of: see <see cref="WarmStandby"/>.</summary>
    internal void KeepWarm(StandbyFiles files, Func<GroupSettings, CancellationToken, Task> rehearse)
    {
        _standby = new WarmStandby(_options, Store, files, rehearse);
        _warming = _standby.RunAsync(_stopping.Token);
    }

    /// <summary>Starts the backup of a group.</summary>
    /// <param name="options">The group, and the backup's node.</param>
    /// <param name="listen">The "ADDRESS:PORT" that receives checkpoints. Port 0 means any free port.</param>
    /// <param name="host">The host that other nodes connect to, or null for the listening address.</param>
    /// <exception cref="IOException">The server cannot start.</exception>
    /// <exception cref="InvalidDataException">The journal is damaged.</exception>
    public static BackupServer Start(CheckpointServerOptions options, string listen, string? host = null)
    {
        ArgumentNullException.ThrowIfNull(options);
        SupportedSystem.Require();
        FrameListenerOptions listening = new()
        {
            Credentials = NodeCredentials.OfNode(new NodeLayout(options.Settings.Node!).Tls),
            ApplicationsToo = true,
            Host = host,
            Log = options.Events.ListenerMessage,
            Time = options.Time,
        };

        // Parts join a group that has gone on here where its checkpoints were brought to.
        options = options with { Settings = options.Settings with { Listen = listen, ListenHost = host } };
        BackupReplica replica = new(options);
        try
        {
            return new BackupServer(options, replica, listen, listening);
        }
        catch
        {
            replica.Close();
            throw;
        }
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref _disposed, 1) != 0)
        {
            return;
        }

        await _status.DisposeAsync().ConfigureAwait(false);
        await _dispatcher.StopAsync().ConfigureAwait(false);
        await _listener.DisposeAsync().ConfigureAwait(false);
        await _stopping.CancelAsync().ConfigureAwait(false);
        await Task.WhenAll(_preparing, _probing, _warming).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await _failover.DisposeAsync().ConfigureAwait(false);
        await (_keepingDoor ?? Task.CompletedTask).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _stopping.Dispose();
        _handler.Clients.LeaveAsLost(_options.Folder);
        await _dispatcher.DisposeAsync().ConfigureAwait(false);
    }

    private GroupStatus Check(GroupStatus empty)
    {
        NoteMissingDoor();
        Pairing? pairing = Pairing.Read(_options.Folder);
        StatusProblem?[] ofPairing = pairing is null ? [] :
        [
            pairing.Lacks(Store) is { } lack ? new(StatusProblem.Starting, lack) : null,
            _failover.WitnessProblem(pairing),
        ];
        bool isCurrent = _handler.Partner.Current?.Has(StatusProblem.NoCheckpoint) == false;
        bool isAutomatic = _handler.Learnt is not null
            && (pairing is not null || HasFence || !Store.Read(state => state.Candidates.Any()));
        if (_handler.Partner.Current is { IsSwitchingOver: true })
        {
            _standby?.Ask();
            _replica.DeferTrials();
        }

        return empty with
        {
            IsCold = _standby?.IsCold == true,
            Problems =
            [
                .. _dispatcher.Problems(), .. ofPairing.OfType<StatusProblem>(),
                .. _options.Folder.HasEnded ? [StatusProblem.EarlierRun] : Array.Empty<StatusProblem>(),
                .. BackupLag.Loss(_options.Folder, Store) is { } loss
                    ? [new(StatusProblem.Behind, loss)]
                    : Array.Empty<StatusProblem>(),
                .. isCurrent ? Array.Empty<StatusProblem>() : [NotChecked],
            ],
            Notes = isAutomatic ? [] : ["Failover is manual: it needs --take-over, and a witness or a fence."],
        };
    }

    /// <summary>The finding must outlast the primary, and this process.</summary>
    private void NoteMissingDoor()
    {
        if (_handler.Partner.Current is { } primary && !primary.Has(StatusProblem.NotRunning)
            && (primary.BypassesDoors || (primary.Has(StatusProblem.UncoveredSocket)
                && GroupSettings.Read(_options.Folder) is { HasOwnNetwork: false })) is var talks
            && talks != _options.Folder.PrimaryTalksWithoutDoor)
        {
            _options.Folder.PrimaryTalksWithoutDoor = talks;
        }
    }

    /// <summary>The settings arrive with the first checkpoint.</summary>
    private GroupStatus WithSettings(GroupStatus status) =>
        Store.Read(state => state.Candidates.Any()) ? _settings.AddTo(status) : status;

    private GroupStatus WithPrimary(GroupStatus own) => _handler.Partner.AddTo(
        own with { Problems = [.. own.Problems.Except([NotChecked])] }, "the primary",
        _options.Folder.LastEnd is null
            ? new(StatusProblem.Primary, "The primary is silent, or runs no program.")
            : GroupStatus.NotRunning(_options.Folder));

    private async Task PrepareAsync(Task before, CheckpointServerOptions options)
    {
        await before.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ForceYielding);
        if (options.Settings.Doors.Count > 0)
        {
            _keepingDoor ??= KeepDoorAsync(options);
        }

        JitWarmup.CompileAll(typeof(BackupServer).Assembly, _stopping.Token);
    }

    /// <summary>
    /// Keeps a door process running, not yet open. If none starts, a failover tries again, and reports why.
    /// </summary>
    private async Task KeepDoorAsync(CheckpointServerOptions options)
    {
        while (true)
        {
            using DoorControlClient door =
                await DoorControlClient.ReachAsync(options, static _ => { }, _stopping.Token).ConfigureAwait(false);
            await door.Ended.WaitAsync(_stopping.Token).ConfigureAwait(false);
            await Task.Delay(BackupLimits.HeartbeatInterval, options.Time, _stopping.Token).ConfigureAwait(false);
        }
    }
}
