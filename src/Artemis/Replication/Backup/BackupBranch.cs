using Ccr.Client;
using Ccr.Protocol.Messages;
using Microsoft.Extensions.Logging;

namespace Ccr.Artemis;

/// <summary>
/// The backup's participant in the primary's checkpoint server. It enlists the backup in each transaction, and sends it
/// the checkpoint. With a witness, it does so only while the two are paired.
/// </summary>
internal sealed partial class BackupBranch : ICheckpointParticipant, IAsyncDisposable
{
    private static readonly TimeSpan AloneAfterDefault = TimeSpan.FromSeconds(2);

    private readonly CheckpointServerOptions _options;
    private readonly GroupStore _store;
    private readonly AsyncSignal _wanted;
    private readonly Action<string> _takenOver;
    private readonly BackupSender _sender;
    private readonly IRemoteParts? _parts;
    private readonly PrimaryDisk _disk;
    private readonly PrimaryPairing? _primary;
    private readonly CancellationTokenSource _stopping = new();
    private Task _heartbeats = Task.CompletedTask;
    private Task? _pairing;
    private Task _probing = Task.CompletedTask;
    private Task _watchingDisk = Task.CompletedTask;
    private long _released, _newest; // after a crash, the newest checkpoint may never have reached the backup
    private long _heardAt; // or when the server's own work has last ended
    private volatile bool _isTaking;

    /// <param name="options">The group.</param>
    /// <param name="store">What it keeps.</param>
    /// <param name="wanted">Set to request a checkpoint.</param>
    /// <param name="takenOver">Told the node that runs the program now: it must not run here too.</param>
    /// <param name="parts">Null: the group is on one node.</param>
    internal BackupBranch(
        CheckpointServerOptions options, GroupStore store, AsyncSignal wanted, Action<string> takenOver,
        IRemoteParts? parts)
    {
        (_options, _store, _wanted, _takenOver, _parts) = (options, store, wanted, takenOver, parts);
        parts?.OnProgress(Heard);
        long[] kept = store.Read(state => state.Candidates.Select(one => one.Number).ToArray());
        (_released, _newest) = (kept is [.., var before, _] ? before : 0, kept.LastOrDefault());
        _disk = new PrimaryDisk(options, store);
        _primary = options.Settings.Witness is null
            ? null
            : new PrimaryPairing(options, store, parts) { Disk = _disk, AloneAfter = AloneAfter };
        _sender = new BackupSender(options, store)
        {
            TakenOver = _primary is null ? takenOver : node => Fail(Now, $"{node} serves the group itself."),
            Heard = Heard,
            Released = () => Released,
        };
    }

    /// <inheritdoc/>
    public bool AllowsDirectCommit => Now is not { } enlisted || _sender.HasAgreed(enlisted.Pairing);

    /// <summary>How the backup takes part in a transaction that begins now; null: not at all.</summary>
    private Enlistment? Now => _primary is null ? new Enlistment(null, CancellationToken.None)
        : _primary.Now is var (pairing, over) ? new Enlistment(pairing, over)
        : null;

    private TimeSpan AloneAfter => _options.Settings.AloneAfterMs > 0
        ? TimeSpan.FromMilliseconds(_options.Settings.AloneAfterMs)
        : AloneAfterDefault;

    /// <summary>The last checkpoint that the backup must have, or null.</summary>
    private long? Released => IsPaired && Volatile.Read(ref _released) is > 0 and var number ? number : null;

    /// <summary>Starts the heartbeats, and the watch of this node's disk.</summary>
    internal void Start(Func<bool> runs, Func<TimeSpan> trying, Func<byte[]?> status, ClientEndpoints? clients)
    {
        _sender.OwnStatus = status;
        _heartbeats = _sender.SendHeartbeatsAsync(
            runs, () => _parts?.AreAllAlive ?? true, () => _givesWayFor is not null, clients, _stopping.Token);
        _watchingDisk = _primary is null || _options.Settings.Doors.Count == 0 ? _watchingDisk : WatchDiskAsync(trying);
    }

    /// <inheritdoc cref="PrimaryPairing.SettleAsync"/>
    public async Task StartingAsync(RestartRequest? restart, ILogger notices, CancellationToken cancellation)
    {
        _sender.EndAgreement();
        if (_primary is not null && _pairing is null)
        {
            await _primary.SettleAsync(notices, cancellation).ConfigureAwait(false);
            if (restart is { At: null, IsTakeOver: false } && _options.Folder.Door is null)
            {
                await YieldToNewerBackupAsync(_primary, notices, cancellation).ConfigureAwait(false);
            }

            TimeSpan delay = restart is { IsTakeOver: true } && !IsPaired ? ClientsFirst : TimeSpan.Zero;
            _pairing = Task.Run(() => KeepPairedAsync(_primary, delay), CancellationToken.None);
            _probing = Task.Run(() => _primary.ProbeAsync(_wanted, _stopping.Token), CancellationToken.None);
        }
    }

    /// <inheritdoc cref="PrimaryPairing.PairIfDue"/>
    public void Scheduling() => _primary?.PairIfDue();

    /// <inheritdoc/>
    public ITransactionWatch? WatchScheduled() => Now is { } enlisted ? new TransactionWatch(this, enlisted) : null;

    /// <summary>Makes the backup a branch of the transaction, unless the primary is alone.</summary>
    public Task<Refusal?> BeginningAsync(BranchContext branch, CancellationToken cancellation) =>
        (branch.Tag = Now) is Enlistment enlisted
            ? EnlistAsync(enlisted, limit => branch.TransOpenSubAsync(_options.BackupName!, limit), cancellation)
            : Task.FromResult<Refusal?>(null);

    /// <summary>The same for the backups of the parts, now that the home knows which parts there are.</summary>
    public Task<Refusal?> AddPartBranchesAsync(BranchContext branch, CancellationToken cancellation)
    {
        if (branch.Tag is not Enlistment enlisted || _parts?.CurrentParts is not { } parts)
        {
            return Task.FromResult<Refusal?>(null);
        }

        return EnlistAsync(enlisted, async limit =>
        {
            await _sender.AskForRoomAsync(parts, limit).ConfigureAwait(false);
            await Task.WhenAll(parts.Select(one => branch.TransOpenSubAsync(
                GroupSettings.ServerNameOf(_options.Settings.Backup!, _options.Folder, one), limit)))
                .ConfigureAwait(false);
        }, cancellation);
    }

    /// <summary>The time that this node needs to take a checkpoint does not count against the backup.</summary>
    public async Task<StoredCheckpoint> TakeAsync(
        BranchContext branch, Func<Task<StoredCheckpoint>> take, CancellationToken cancellation)
    {
        Heard();
        _isTaking = true;
        try
        {
            return await take().ConfigureAwait(false);
        }
        finally
        {
            Heard();
            _isTaking = false;
        }
    }

    /// <summary>Completes when everything that the checkpoint needs is durable at the backup.</summary>
    public async Task PreparingAsync(
        BranchContext branch, StoredCheckpoint taken, bool isScheduled, CancellationToken cancellation)
    {
        if (branch.Tag is not Enlistment enlisted)
        {
            return;
        }

        if (_givesWayFor is { } why)
        {
            throw new CheckpointFailedException($"{ReplicationLog.GivesWay}. {why}"); // an offer is a heartbeat too
        }

        try
        {
            // Journaled first: the backup may prepare before this node does, and no number may be used twice.
            _store.Append(taken);
            await WithinAsync(
                enlisted,
                limit => _sender.SendAsync(
                    branch.Action, isScheduled, taken, enlisted.Pairing, _parts?.CurrentParts ?? [], limit),
                cancellation).ConfigureAwait(false);
        }
        finally
        {
            Heard();
        }
    }

    /// <inheritdoc/>
    public Task ReplicateAsync(StoredCheckpoint taken, CancellationToken cancellation) => Now is { } enlisted
        ? WithinAsync(enlisted, limit => _sender.CommitAsync(taken, limit), cancellation)
        : Task.CompletedTask;

    /// <inheritdoc/>
    public void Committed(long number)
    {
        _newest = _released = number;
        _primary?.Committed();
    }

    /// <summary>Tells the backup, so that it does not resume a program that has exited by itself.</summary>
    public async Task ProgramEndedAsync(ProgramExit exit)
    {
        BackupEnded ended = new(exit.Code & 0xFF)
        {
            Switchover = exit.Planned is { } planned ? planned == ProgramEnd.SwitchedOver : null,
        };
        if (ended.Switchover == true)
        {
            exit.IsTakenOver = await SwitchOverAsync(ended).ConfigureAwait(false);
            return;
        }

        if (await HasFailedWithDiskAsync(exit).ConfigureAwait(false))
        {
            exit.MayResumeElsewhere = true;
            return;
        }

        bool isPaired = IsPaired;
        bool awaits = isPaired && _options.Settings.Doors.Count > 0 && DoorSupervisor.IsNormalExit(exit.Code);
        exit.MayResumeElsewhere = !await _sender.TellEndedAsync(ended, awaits).ConfigureAwait(false) && isPaired;
    }

    public async ValueTask DisposeAsync()
    {
        await StopTasksAsync().ConfigureAwait(false);
        await _sender.DisposeAsync().ConfigureAwait(false);
        await (_primary?.DisposeAsync().AsTask() ?? Task.CompletedTask).ConfigureAwait(false);
        _stopping.Dispose();
    }

    private async Task StopTasksAsync()
    {
        await _stopping.CancelAsync().ConfigureAwait(false);
        await _heartbeats.ConfigureAwait(false);
        await (_pairing ?? Task.CompletedTask).ConfigureAwait(false);
        await Task.WhenAll(_probing, _watchingDisk).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>Until the result is disposed of, a backup that makes no progress is given up.</summary>
    private ITimer? Watch(Enlistment? enlisted)
    {
        long since = _options.Time.GetTimestamp();
        return enlisted?.Pairing is null ? null : _options.Time.CreateTimer(_ =>
        {
            if (!_isTaking && _options.Time.GetElapsedTime(Math.Max(since, Volatile.Read(ref _heardAt))) >= AloneAfter)
            {
                Fail(enlisted, $"It has delayed a checkpoint for {AloneAfter.TotalSeconds:0.#} s.");
            }
        }, null, AloneAfter, AloneAfter / 8);
    }

    /// <inheritdoc cref="PrimaryPairing.Fail"/>
    private void Fail(Enlistment? enlisted, string why)
    {
        if (enlisted?.Pairing is { } pairing)
        {
            _primary!.Fail(pairing.Id, why);
        }
    }

    private void Heard() => Volatile.Write(ref _heardAt, _options.Time.GetTimestamp());

    private async Task<Refusal?> EnlistAsync(
        Enlistment enlisted, Func<CancellationToken, Task> enlist, CancellationToken cancellation)
    {
        try
        {
            await WithinAsync(enlisted, enlist, cancellation).ConfigureAwait(false);
            return null;
        }
        catch (Exception failed) when (failed is CcrRefusedException or CheckpointFailedException)
        {
            Refusal refusal = (failed as CcrRefusedException)?.Refusal ?? new(RefusalCode.Resource, failed.Message);
            return refusal with { Text = $"The backup cannot join the transaction: {refusal.Text}" };
        }
    }

    private async Task WithinAsync(
        Enlistment enlisted, Func<CancellationToken, Task> work, CancellationToken cancellation)
    {
        using IDisposable? watch = Watch(enlisted);
        using CancellationTokenSource limit = CancellationTokenSource.CreateLinkedTokenSource(
            cancellation, enlisted.Over);
        try
        {
            await work(limit.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            throw new CheckpointFailedException($"The backup {_options.BackupName} was abandoned. Try again.");
        }
        catch (Exception e) when (e is CcrRefusedException or CheckpointFailedException)
        {
            Fail(enlisted, e.Message);
            throw;
        }
    }

    private async Task KeepPairedAsync(PrimaryPairing primary, TimeSpan delay)
    {
        await Task.Delay(delay, _options.Time, _stopping.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        while (!_stopping.IsCancellationRequested)
        {
            try
            {
                await primary.RunAsync(_sender, _wanted, _takenOver, _stopping.Token).ConfigureAwait(false);
                return;
            }
            catch (OperationCanceledException)
            {
                return;
            }
            catch (IOException failed)
            {
                _options.Events.VerdictNotSaved(failed.Message);
                await Task.Delay(AloneAfter, _options.Time, _stopping.Token)
                    .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }
    }

    /// <summary>How the backup takes part in one transaction. It is the branch's tag.</summary>
    /// <param name="Pairing">Null: there is no witness.</param>
    /// <param name="Over">Cancelled when the primary continues alone.</param>
    internal sealed record Enlistment(BackupPairing? Pairing, CancellationToken Over);

    private sealed class TransactionWatch(BackupBranch backup, Enlistment enlisted) : ITransactionWatch
    {
        private readonly ITimer? _timer = backup.Watch(enlisted);

        public CancellationToken Abandoned => enlisted.Over;

        public void Failed(string why) => backup.Fail(enlisted, why);

        public void Dispose() => _timer?.Dispose();
    }
}
