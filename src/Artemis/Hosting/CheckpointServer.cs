using Ccr.Artemis.Checkpoints.Processes;
using Ccr.Artemis.Storage;
using Ccr.Client;
using Ccr.Common.Utilities;
using Ccr.Protocol.Messages;
using Microsoft.Extensions.Logging;

namespace Ccr.Artemis;

/// <summary>
/// Takes and restores the checkpoints of one group. It is a resource manager: each checkpoint commits or rolls back
/// with a transaction (docs/internals/CHECKPOINT-FORMAT.md). <see cref="GroupHost"/> starts one together with its
/// manager.
/// </summary>
public sealed class CheckpointServer : IAsyncDisposable
{
    /// <summary>The prefix of the log message that says why a periodic checkpoint was not taken.</summary>
    internal const string NoCheckpoint = CheckpointLog.NoCheckpoint;

    private readonly CheckpointServerOptions _options;
    private readonly IDisposable _claim;
    private readonly GroupStore _store;
    private readonly CheckpointTaker _taker;
    private readonly JacketListener _jackets;
    private readonly CheckpointPipeline _pipeline;
    private readonly GroupHome? _home;
    private readonly BackupBranch? _backup;
    private readonly DoorSupervisor? _doors;
    private readonly ProcessWatch? _watch;
    private readonly CcrServer _server;
    private readonly TrialScheduler? _trials;
    private readonly StatusPublisher _status;
    private readonly GroupControl? _control;
    private readonly CancellationTokenSource _stopping = new();
    private readonly Task _scheduling, _watching;
    private Task _closingDoors = Task.CompletedTask;
    private int _disposed;

    private CheckpointServer(CheckpointServerOptions options, IDisposable claim, GroupStore store)
    {
        AsyncSignal wanted = new();
        _home = options.Settings.Listen is null ? null : new GroupHome(options, store, GroupPart.ServeAsync);
        _doors = options.Settings.Doors.Count > 0 ? new DoorSupervisor(options, wanted) : null;
        _backup = options is { BackupName: not null, Part: null } // a part's backup is its home's choice
            ? new BackupBranch(options, store, wanted, EndProgram, _home)
            : null;

        // The order matters: see ICheckpointParticipant.
        FinalCheckpoint final = new(wanted, options.Time, _stopping.Cancel);
        _watch = ProcessWatch.IsWantedFor(options.Settings) ? new(options, store, () => _jackets!.All.Pids) : null;
        ICheckpointParticipant?[] participants = [final, _watch, _home ?? options.Part, _backup, _doors];
        _options = options = options with { Participants = [.. participants.OfType<ICheckpointParticipant>()] };
        _claim = claim;
        _store = store;
        _taker = new CheckpointTaker(store, options);
        _jackets = new JacketListener(options, store);
        CheckpointLock = new CheckpointLock(options.LockTimeout, options.Time);
        CheckpointScheduler scheduler = new(options, _jackets, _taker, CheckpointLock, wanted);
        _pipeline = new CheckpointPipeline(options, store, _jackets, _taker, scheduler);
        GroupBranches branches = new(store, CheckpointLock, _pipeline, options.Participants);
        bool isPart = options.Part is not null;
        Lifecycle = new GroupLifecycle(options, store, final, scheduler, _backup, _doors, _home, _watch);
        _control = isPart ? null : new GroupControl(options.Folder, Lifecycle);
        _status = new StatusPublisher(options, isPart ? "part" : _backup is null ? "single" : "primary");
        _server = GroupServer.Start(
            options, store, "artemis", _home?.Addresses ?? [], branches, isPart ? null : _status);
        _trials = options.Settings.Backup is null ? new TrialScheduler(options, store) : null;
        PrimaryChecks checks = new(this, _taker, scheduler, _pipeline, _backup, wanted);
        _status.Start(
            empty => checks.Run(empty, _trials?.Report) with { IsSwitchingOver = _backup?.IsSwitchingOver == true },
            own => _backup?.WithBackup(own) ?? own);
        _jackets.ReconnectSurvivor();
        _scheduling = Task.Run(() => scheduler.RunAsync(_pipeline, new(Options, _store, _jackets), _stopping.Token));
        _watching = _watch?.RunAsync(_stopping.Token) ?? Task.CompletedTask;
        _backup?.Start(
            () => _jackets.Runs, () => scheduler.Trying, () => _status.Own,
            options.Settings.Address is null ? null : _doors?.Clients);
    }

    /// <summary>The Server's name, with which a transaction enlists it.</summary>
    public string Name => _options.ServerName;

    /// <summary>
    /// Completes when the Server has registered with the manager, and has reported its in-doubt branches.
    /// </summary>
    public Task Registered => _server.Registered;

    /// <summary>Completes when a program is connected.</summary>
    public Task Arrived => _jackets.Arrived;

    internal GroupStore Store => _store;

    internal JacketListener Jackets => _jackets;

    internal CheckpointLock CheckpointLock { get; }

    internal CheckpointServerOptions Options => _options;

    internal GroupLifecycle Lifecycle { get; }

    internal ProcessWatch? Watch => _watch;

    internal bool HasManager => _server.Manager is not null;

    /// <summary>Starts the checkpoint server of a group.</summary>
    /// <exception cref="IOException">The server cannot start.</exception>
    /// <exception cref="InvalidDataException">The journal is damaged.</exception>
    internal static CheckpointServer Start(CheckpointServerOptions options)
    {
        ArgumentNullException.ThrowIfNull(options);
        return Start(options, OpenedGroup.Open(options.Folder, options.Settings));
    }

    /// <summary>Starts the server of a group that is opened already; it is closed where this fails.</summary>
    internal static CheckpointServer Start(CheckpointServerOptions options, OpenedGroup group)
    {
        try
        {
            return new CheckpointServer(options, group.Claim, group.Store);
        }
        catch
        {
            group.Dispose();
            throw;
        }
    }

    /// <summary>
    /// Whether a message that a <c>Log</c> delegate received is an error: the program is not protected as configured.
    /// Prefer the levels that <see cref="CheckpointServerOptions.Logger"/> receives.
    /// </summary>
    internal static bool IsUrgent(string line) =>
        new[]
        {
            NoCheckpoint, ReplicationLog.WithoutBackup, ReplicationLog.NoWitness, ReplicationLog.GivesWay,
            DoorLog.ResetsClients, MultiNodeLog.StopsWithPart, MultiNodeLog.WaitsForPart, CrashLoop.Prefix,
            ProcessWatch.Prefix, PrimaryChecks.WithoutDoor,
        }.Any(beginning => line.StartsWith(beginning, StringComparison.Ordinal))
        || line.Split(' ') is ["The", "trial", "restore", "of", "checkpoint", _, "failed:", ..];

    /// <summary>
    /// Asks the witness, and opens the doors. Call it before a program is started from its beginning.
    /// </summary>
    /// <param name="tell">Receives messages about what the call waits for.</param>
    /// <param name="cancellation">Cancels the wait.</param>
    /// <exception cref="CheckpointFailedException">The program may not run on this node.</exception>
    public Task PrepareRunAsync(Action<string> tell, CancellationToken cancellation = default) =>
        StartingAsync(null, new DelegateLogger(tell), cancellation);

    /// <summary>Restarts the program from a checkpoint.</summary>
    /// <param name="request">The checkpoint, and how to launch the program.</param>
    /// <param name="cancellation">Cancels the wait for in-doubt checkpoints, or for the witness.</param>
    /// <exception cref="CheckpointFailedException">The program cannot be restarted.</exception>
    internal async Task<RestartReport> RestartAsync(RestartRequest request, CancellationToken cancellation = default)
    {
        ArgumentNullException.ThrowIfNull(request);
        request = request with { WasStopped = _options.Folder.LastEnd == ProgramEnd.Stopped };
        await StartingAsync(request, request.Notices, cancellation).ConfigureAwait(false);
        return await new ProgramRestart(_options, _store, _jackets, request).RunAsync(cancellation)
            .ConfigureAwait(false);
    }

    /// <summary>
    /// Reports the program's exit to its parts, its backup and its doors. Call it when the launcher has exited.
    /// </summary>
    public async Task TellEndedAsync(int exitCode)
    {
        ProgramExit exit = await Lifecycle.ExitOfAsync(exitCode).ConfigureAwait(false);
        try
        {
            _options.Folder.LastEnd =
                exit.Planned ?? (DoorSupervisor.IsNormalExit(exit.Code) ? ProgramEnd.Exited : null);
        }
        catch (IOException)
        {
            // The disk is full. The next start treats this end as a crash, and the others must still learn of it.
        }

        foreach (ICheckpointParticipant participant in _options.Participants)
        {
            await participant.ProgramEndedAsync(exit).ConfigureAwait(false);
        }

        Lifecycle.Ended(exit);
    }

    /// <summary>Takes one checkpoint in a transaction of its own.</summary>
    /// <exception cref="CcrManagerLostException">The manager is unreachable.</exception>
    /// <exception cref="CcrRefusedException">The transaction was rejected.</exception>
    public async Task<CcrOutcome> CheckpointAsync(CancellationToken cancellation = default)
    {
        CcrClient client = await CcrClient.ConnectAsync(_options.ManagerSocket, null, cancellation)
            .ConfigureAwait(false);
        await using (client.ConfigureAwait(false))
        {
            AtomicAction action = await client.OpenAsync(null, cancellation).ConfigureAwait(false);
            await using (action.ConfigureAwait(false))
            {
                await action.TransOpenSubAsync(Name, cancellation).ConfigureAwait(false);
                action.AtManager.ConfirmWaitMs = null; // the caller relies on the stored checkpoint
                return await action.TransCloseAsync(CloseAnswer.Done, cancellation).ConfigureAwait(false);
            }
        }
    }

    /// <summary>
    /// Stops the server. Prepared checkpoints are kept for the next start, and the program keeps running.
    /// </summary>
    public async ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref _disposed, 1) != 0)
        {
            return;
        }

        await (_control?.DisposeAsync().AsTask() ?? Task.CompletedTask).ConfigureAwait(false);
        await _status.DisposeAsync().ConfigureAwait(false);
        await (_trials?.DisposeAsync().AsTask() ?? Task.CompletedTask).ConfigureAwait(false);
        await _stopping.CancelAsync().ConfigureAwait(false);
        await Task.WhenAll(_scheduling, _watching).ConfigureAwait(false);
        await _closingDoors.ConfigureAwait(false);
        _doors?.Dispose();
        await _server.DisposeAsync().ConfigureAwait(false);
        await _jackets.DisposeAsync().ConfigureAwait(false);
        await (_home?.DisposeAsync().AsTask() ?? Task.CompletedTask).ConfigureAwait(false);
        if (_backup is not null)
        {
            await _backup.DisposeAsync().ConfigureAwait(false);
        }

        await _pipeline.Compacting.ConfigureAwait(false);
        _watch?.Dispose();
        _taker.Dispose();
        _store.Dispose();
        _claim.Dispose();
        _pipeline.Dispose();
        _stopping.Dispose();
    }

    /// <summary>Two of the same program would both write and send, and only one of them commits.</summary>
    private void EndProgram(string node)
    {
        _closingDoors = _doors?.CloseAsync() ?? Task.CompletedTask;
        if (!TryKillProgram(node))
        {
            _ = KillOnArrivalAsync(node, _stopping.Token);
        }
    }

    /// <summary>The program may be starting, or reconnecting, at the moment of the failover.</summary>
    private async Task KillOnArrivalAsync(string node, CancellationToken cancellation)
    {
        do
        {
            await _jackets.Arrived.WaitAsync(cancellation).ConfigureAwait(false);
        }
        while (!TryKillProgram(node));
    }

    private bool TryKillProgram(string node)
    {
        if (!_jackets.Runs || (_options.Folder.Member ?? _jackets.Member?.Pid) is not { } pid) // the disk may be dead
        {
            return false;
        }

        _options.Kill(pid); // before the log, whose disk may hang
        _options.Events.ProgramTakenOver(node, pid);
        return true;
    }

    private async Task StartingAsync(RestartRequest? restart, ILogger notices, CancellationToken cancellation)
    {
        foreach (ICheckpointParticipant participant in _options.Participants)
        {
            await participant.StartingAsync(restart, notices, cancellation).ConfigureAwait(false);
        }

        if (restart is not null && _doors is not null
            && _options.Folder is { LastEnd: ProgramEnd.Exited, HasEnded: false })
        {
            notices.Tell(
                "The program has exited by itself, and may exit again if its checkpoint was taken during its shutdown. "
                + $"Use 'ccrctl artemis stop {_options.Folder.InShell}' to end a program that is to be resumed.");
        }

        if (restart is not null && BackupLag.Loss(_options.Folder, _store) is { } loss)
        {
            notices.Tell(loss);
        }

        (_options.Folder.MissedCheckpoint, _options.Folder.LastEnd) = (0, null);
        _options.Folder.NoteSupervised(_options.Settings.IsService);
    }
}
