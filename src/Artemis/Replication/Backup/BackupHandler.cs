using Ccr.Client;
using Ccr.Protocol.Ber;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.Transport;

namespace Ccr.Artemis;

/// <summary>
/// Handles the messages from one primary or part on the backup, as <see cref="BackupDispatcher"/> routes them. It
/// requests only the segments that are missing. What has arrived is kept whatever the outcome, because the next
/// checkpoint builds on it.
/// </summary>
internal sealed partial class BackupHandler(
    CheckpointServerOptions options, GroupStore store, CheckpointLock checkpointLock, RestartFilesWriter restartFiles)
    : IDisposable
{
    private readonly Lock _lock = new();
    private BackupOffer? _offer; // null: the segments come ahead of any
    private BackupAhead? _wanted;
    private FramedConnection? _from;
    private FramedConnection? _stoppedOn; // a heartbeat that was under way at a stop means nothing
    private SegmentCopy? _copy;
    private long _asked; // bytes of it
    private readonly PrimaryMonitor _monitor = new(options.Time);
    private (AtomicActionId Action, TaskCompletionSource<StoredCheckpoint> Came)? _awaited;

    /// <summary>The connections through the program's doors, as far as the primary has reported them.</summary>
    internal ClientEndpoints Clients { get; } = new();

    internal PrimaryMonitor Monitor => _monitor;

    /// <summary>The primary's findings.</summary>
    internal PartnerStatus Partner { get; } = new(options.Time);

    /// <summary>This node's findings, with which it responds.</summary>
    internal Func<byte[]?>? OwnStatus { get; set; }

    /// <summary>Called when the first checkpoint has arrived, and when the group's settings change.</summary>
    internal Action<GroupSettings>? Learnt { get; set; }

    /// <summary>The checkpoint of a branch, once all that it needs is durable here.</summary>
    /// <exception cref="CheckpointFailedException">It did not come.</exception>
    internal async Task<StoredCheckpoint> AwaitAsync(BranchContext branch, CancellationToken cancellation)
    {
        try
        {
            Task<StoredCheckpoint> came = CameOf(branch.Action);
            await Task.WhenAny(came, branch.RollbackOrdered)
                .WaitAsync(BackupLimits.TransferTimeout, options.Time, cancellation).ConfigureAwait(false);
            return came.IsCompleted
                ? await came.ConfigureAwait(false)
                : throw new CheckpointFailedException(
                    $"{branch.Action} was rolled back before its checkpoint arrived.");
        }
        catch (OperationCanceledException)
        {
            throw new CheckpointFailedException($"The backup {options.ServerName} is shutting down.");
        }
        catch (TimeoutException)
        {
            throw new CheckpointFailedException(
                $"No checkpoint of {branch.Action} reached the backup {options.ServerName} within "
                + $"{BackupLimits.TransferTimeout.TotalSeconds:F0} s.");
        }
    }

    /// <summary>Handles a frame. A null message could not be decoded, and the status says why.</summary>
    internal void Take(FramedConnection connection, BackupMessage? message, BerStatus status)
    {
        lock (_lock)
        {
            try
            {
                Follow(connection, message, status);
            }
            catch (Exception e) when (e is IOException or InvalidDataException)
            {
                Drop();
                Refuse(connection, RefusalCode.Resource, e.Message);
            }
        }
    }

    internal void Closed(FramedConnection connection)
    {
        lock (_lock)
        {
            if (_from == connection)
            {
                Drop();
            }
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        lock (_lock)
        {
            _agreedOn = null;
            Drop();
        }
    }

    /// <summary>Under the lock, as all that follows.</summary>
    private void Follow(FramedConnection connection, BackupMessage? message, BerStatus status)
    {
        if (message is BackupRunning { Checkpoint: { } released })
        {
            BackupLag.Note(options.Folder, store, released);
        }

        if (message is BackupRunning { Status: not null })
        {
            Say(connection, new BackupRunning
            {
                Status = OwnStatus?.Invoke() ?? [],
                Checkpoint = BackupLag.NewestIn(store),
            });
        }

        if (message is BackupRunning { Status.IsEmpty: true } || connection == _stoppedOn)
        {
            return;
        }

        if (message is not null)
        {
            _monitor.Heard();
        }

        switch (message)
        {
            case BackupRunning running:
                Clients.Take(running.Callers);
                if (running.Status is { } findings)
                {
                    Partner.Take(connection, findings.Span);
                    options.Folder.LastEnd = null;
                }

                break;
            case BackupEnded { Switchover: true }:
                _stoppedOn = connection;
                _monitor.SwitchOver();
                break;
            case BackupEnded ended:
                KeepEnd(connection, ended);
                break;
            case BackupOffer offer:
                Consider(connection, new BackupAhead(offer.Checkpoint, offer.Segments), offer);
                break;
            case BackupAhead ahead:
                Consider(connection, ahead, null);
                break;
            case BackupCommit commit when connection == _agreedOn:
                BeginCommit(connection, commit);
                break;
            case BackupPart part when connection == _from && _incoming?.TryAppend(part) == true:
                RequestNext();
                break;
            case BackupPart part when connection == _from && _copy is { } copy && part.Segment == copy.Name.Number
                && part.Offset == copy.Length && part.Offset + part.Content.Length <= copy.Name.Length:
                copy.Append(part.Content.Span);
                RequestNext();
                break;
            case BackupPart when connection != _from:
                break; // another connection has taken over since
            default:
                connection.Close(message is null
                    ? $"The frame is not a valid Backup-message ({status})."
                    : $"{message.GetType().Name} is not expected now.");
                break;
        }
    }

    private void Consider(FramedConnection connection, BackupAhead wanted, BackupOffer? offer)
    {
        SegmentCopy? begun = _from == connection ? _copy : null;
        if (begun is null)
        {
            Drop();
        }

        (_offer, _wanted, _from) = (offer, wanted, connection);
        LeaveDirectCommit(connection);
        if (offer is not null && !offer.Action.Equals(checkpointLock.Holder))
        {
            Refuse(connection, RefusalCode.NotPermitted,
                $"The transaction {offer.Action} has no branch at {options.ServerName}.");
        }
        else if (wanted.Checkpoint + (offer is null ? 1 : 0) <= store.Read(state => state.LastNumber))
        {
            Refuse(connection, RefusalCode.NotPermitted,
                $"This node has checkpoints up to {store.Read(state => state.LastNumber)} of an earlier run, and the "
                + $"new one is {wanted.Checkpoint}. Stop this backup, and delete them on its node with 'ccrctl artemis "
                + $"remove {options.Folder.InShell}'.");
        }
        else if (begun is null)
        {
            store.PinOnly(wanted.Segments.Select(name => name.Number)); // the transfer may take several attempts
            RequestNext();
        }
    }

    /// <summary>Requests the next missing bytes, or reports that the checkpoint is stored.</summary>
    private void RequestNext()
    {
        if (_incoming is { IsComplete: false })
        {
            return;
        }

        if (_copy is { } copy && copy.Length == copy.Name.Length)
        {
            copy.Finish();
            _copy = null;
        }

        if (_copy is null && _wanted!.Segments.FirstOrDefault(name => !IsHere(name)) is { } next)
        {
            _copy = store.Segments.Copy(next);
            _asked = 0;
        }

        if (_copy is { } wanted)
        {
            AskFor(wanted);
            return;
        }

        if (_incoming is { } incoming)
        {
            Commit(incoming);
            return;
        }

        int? direct = null;
        if (_offer is { } offer)
        {
            restartFiles.Keep(offer, Learnt);
            direct = Agree(offer);
            CompletionOf(offer)?.TrySetResult((StoredCheckpoint)JournalCodec.Read(offer.Record.ToArray()));
        }

        Say(_from!, new BackupStored(_wanted!.Checkpoint) { Jacket = BackupLimits.Jacket, Direct = direct });
    }

    /// <summary>Some parts are on their way at any time, so that neither end waits for the other.</summary>
    private void AskFor(SegmentCopy wanted)
    {
        long until = Math.Min(wanted.Length + BackupLimits.WindowBytes, wanted.Name.Length);
        if (until - _asked < BackupLimits.ChunkBytes && until < wanted.Name.Length)
        {
            return;
        }

        while (_asked < until)
        {
            long length = Math.Min(BackupLimits.ChunkBytes, until - _asked);
            _from!.Send<BackupMessage>(new BackupWant(wanted.Name.Number, _asked, length));
            _asked += length;
        }

        _from!.Flush();
    }

    /// <summary>
    /// A segment of the same number and other content is one that the other node has lost with the last thing that it
    /// did: it goes, unless a checkpoint needs it that may be restarted from here.
    /// </summary>
    private bool IsHere(SegmentName name)
    {
        if (store.Segments.ById(name.Number) is not { } file)
        {
            return _incoming?.Message.Pushed.Contains(name) == true;
        }

        if (file.ToName() == name)
        {
            return true;
        }

        long[] usable = store.Read(state => state.Checkpoints
            .Where(c => c.Status is CheckpointStatus.Committed or CheckpointStatus.Ready)
            .Select(c => c.Number).ToArray());
        if (Retention.Needed([.. usable], store.Segments) is not { } needed || needed.Ids.Contains(name.Number))
        {
            throw new InvalidDataException(
                $"Segment {name.Number} differs from the local one, which is still needed: the checkpoints of "
                + $"'{options.Folder.Name}' on this node are of another run. Stop this backup, and delete them with "
                + $"'ccrctl artemis remove {options.Folder.InShell}'.");
        }

        store.Segments.Remove([name.Number]);
        return false;
    }

    /// <summary>
    /// The primary releases the program's last responses when this is confirmed, so no restart may undo them
    /// afterwards.
    /// </summary>
    private void KeepEnd(FramedConnection connection, BackupEnded ended)
    {
        _stoppedOn = ended.Switchover is null ? null : connection;
        try
        {
            options.Folder.LastEnd = DoorSupervisor.IsNormalExit(ended.ExitCode) ? ProgramEnd.Exited
                : ended.Switchover is null ? null
                : ProgramEnd.Stopped;
        }
        finally
        {
            _monitor.Ended(ended.ExitCode);
        }

        if (GroupSettings.Read(options.Folder) is { Doors.Count: > 0 } && DoorSupervisor.IsNormalExit(ended.ExitCode))
        {
            options.Folder.NoteEnded(true);
            Say(connection, ended);
        }
    }

    private Task<StoredCheckpoint> CameOf(AtomicActionId action)
    {
        lock (_lock)
        {
            return CompletionOf(action).Task;
        }
    }

    /// <summary>Null: its transaction is over, and what still came is for the next.</summary>
    private TaskCompletionSource<StoredCheckpoint>? CompletionOf(BackupOffer offer) =>
        checkpointLock.Holder is { } holder && holder.Equals(offer.Action) ? CompletionOf(holder) : null;

    /// <summary>One transaction at a time works at a group (SEM-21), so that one is awaited at most.</summary>
    private TaskCompletionSource<StoredCheckpoint> CompletionOf(AtomicActionId holder)
    {
        if (_awaited is not { } awaited || !awaited.Action.Equals(holder))
        {
            _awaited = awaited = (holder, new(TaskCreationOptions.RunContinuationsAsynchronously));
        }

        return awaited.Came;
    }

    private void Refuse(FramedConnection connection, RefusalCode code, string why)
    {
        if (_offer is { } offer)
        {
            CompletionOf(offer)?.TrySetException(new CheckpointFailedException(why));
        }

        if (_wanted is { } wanted)
        {
            Say(connection, new BackupRefused(wanted.Checkpoint, new(code, why)) { Jacket = BackupLimits.Jacket });
        }
    }

    private static void Say(FramedConnection connection, BackupMessage message)
    {
        connection.Send(message);
        connection.Flush();
    }

    private void Drop()
    {
        _copy?.Dispose();
        _copy = null;
        _from = null;
        _incoming = null;
    }
}
