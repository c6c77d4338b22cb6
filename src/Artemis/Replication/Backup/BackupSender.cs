using System.Buffers;
using Ccr.Client;
using Ccr.Protocol.Ber;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.Transport;

namespace Ccr.Artemis;

/// <summary>
/// Sends checkpoints and heartbeats to the backup. The primary and each part call it before they prepare a checkpoint.
/// It opens one connection on demand, and keeps it.
/// </summary>
internal sealed partial class BackupSender(CheckpointServerOptions options, GroupStore store)
    : IFrameSink, IAsyncDisposable
{
    private readonly Lock _lock = new();
    private readonly SemaphoreSlim _connecting = new(1);
    private readonly TaskCompletionSource _hasNotedEnd = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private FramedConnection? _connection;
    private (long Number, TaskCompletionSource<Refusal?> Answer)? _offered;
    private (FramedConnection? Connection, IReadOnlyList<PartName> Parts) _room = (null, []);

    /// <summary>
    /// Called when the backup's node runs the program itself. The program must then stop running here.
    /// </summary>
    internal Action<string>? TakenOver { get; init; }

    /// <summary>Called for each message from the backup.</summary>
    internal Action? Heard { get; init; }

    /// <summary>Whether that node is known to keep the backup: only then it counts what it serves instead.</summary>
    internal bool HasSent { get; set; }

    /// <summary>The backup's findings, with which it responds.</summary>
    internal PartnerStatus Partner { get; } = new(options.Time);

    internal bool IsConnected => Open is not null;

    private string Server => options.BackupName!;

    /// <summary>Completes when all that the checkpoint needs is durable at the backup.</summary>
    /// <exception cref="CheckpointFailedException">It is not there; the message says why.</exception>
    internal Task SendAsync(
        AtomicActionId action, bool isAlone, StoredCheckpoint taken, BackupPairing? pairing,
        IReadOnlyList<PartName> parts, CancellationToken cancellation) =>
        SendAsync(taken.Number, segments =>
        {
            (_agreedOn, _sent) = (null, new Sent(pairing, ReadLaunchRecord(), segments));
            return new BackupOffer(
                taken.Number, action, isAlone, JournalCodec.ToBytes(taken), _sent.Launch, options.Settings.ToBytes(),
                segments)
            {
                Pairing = pairing,
                Parts = parts.Count > 0 ? parts : null,
                Direct = options.WantsDirectCommits ? DirectCommitsAgreed.Version : null,
            };
        }, cancellation);

    /// <summary>The same outside any transaction, so that the next checkpoint has little to send.</summary>
    /// <exception cref="CheckpointFailedException">It is not there; the message says why.</exception>
    internal Task SendAheadAsync(long number, CancellationToken cancellation) =>
        SendAsync(number, segments => new BackupAhead(number, segments), cancellation);

    /// <summary>Completes when each of the group's other parts has a Server at the backup.</summary>
    /// <exception cref="CheckpointFailedException">One has not; the message says why.</exception>
    internal async Task AskForRoomAsync(IReadOnlyList<PartName> parts, CancellationToken cancellation)
    {
        if (!parts.SequenceEqual(_room.Parts) || (parts.Count > 0 && _room.Connection != Open))
        {
            _room = (await AskAsync(0, new BackupRoom(parts), cancellation).ConfigureAwait(false), parts);
        }
    }

    /// <summary>Reports the program's exit. True if the backup has confirmed it.</summary>
    internal async Task<bool> TellEndedAsync(BackupEnded ended, bool awaitsAnswer)
    {
        await TryTellAsync(_ => [ended], BackupLimits.HeartbeatInterval, CancellationToken.None).ConfigureAwait(false);
        if (awaitsAnswer && Open is not null)
        {
            await _hasNotedEnd.Task.WaitAsync(BackupLimits.TransferTimeout, options.Time)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        return _hasNotedEnd.Task.IsCompleted;
    }

    private async Task SendAsync(
        long number, Func<SegmentName[], BackupMessage> messageOf, CancellationToken cancellation)
    {
        using IDisposable still = store.SuspendCompaction(); // what is offered stays until it is over there
        Retention.Needs needed = Retention.Needed([number], store.Segments)
            ?? throw new CheckpointFailedException("A local segment that the checkpoint needs is damaged.");
        BackupMessage offer = messageOf([.. needed.Ids.Order().Select(id => store.Segments.ById(id)!.ToName())]);
        await AskAsync(number, offer, cancellation).ConfigureAwait(false);
        HasSent = true;
    }

    /// <summary>Returns the connection on which the backup has accepted the request.</summary>
    private async Task<FramedConnection> AskAsync(long number, BackupMessage message, CancellationToken cancellation)
    {
        using CancellationTokenSource timeout = new(BackupLimits.TransferTimeout, options.Time);
        using CancellationTokenSource limit =
            CancellationTokenSource.CreateLinkedTokenSource(cancellation, timeout.Token);
        try
        {
            FramedConnection connection = message is BackupCommit
                ? _agreedOn ?? throw new IOException("It has not agreed to direct commits.")
                : await ConnectAsync(limit.Token).ConfigureAwait(false);
            TaskCompletionSource<Refusal?> answer = new(TaskCreationOptions.RunContinuationsAsynchronously);
            lock (_lock)
            {
                _offered = (number, answer);
            }

            connection.Send(message);
            Push(connection, (message as BackupCommit)?.Pushed ?? []);
            connection.Flush();
            if (connection.IsClosed)
            {
                throw new IOException("The connection was lost.");
            }

            if (await answer.Task.WaitAsync(limit.Token).ConfigureAwait(false) is { } refusal)
            {
                throw new CheckpointFailedException($"The backup {Server} rejected the checkpoint: {refusal.Text}");
            }

            Confirm(connection, message is BackupOffer or BackupCommit ? number : 0);
            return connection;
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            throw new CheckpointFailedException(
                $"The checkpoint did not reach the backup {Server} within "
                + $"{BackupLimits.TransferTimeout.TotalSeconds:F0} s. The backup kept what arrived, so the next one "
                + "has less to send.");
        }
        catch (Exception e) when (e is IOException or CcrRefusedException)
        {
            throw new CheckpointFailedException($"The backup {Server} is unreachable: {e.Message}", e);
        }
    }

    /// <summary>The backup's machine may be lost, and the kernel would take minutes to say so.</summary>
    internal void Disconnect() => Open?.Close("The backup was abandoned.");

    /// <inheritdoc/>
    public void OnFrame(FramedConnection connection, ReadOnlySpan<byte> frame)
    {
        BackupMessage? message = BackupMessage.Decode(frame, out BerStatus status);
        if (message is BackupRunning { Checkpoint: { } newest })
        {
            Confirm(connection, newest);
        }

        if (message is BackupRunning { Status: { } findings })
        {
            Partner.Take(connection, findings.Span); // this is not progress of a checkpoint
            return;
        }

        Heard?.Invoke();
        switch (message)
        {
            case BackupEnded:
                _hasNotedEnd.TrySetResult();
                break;
            case BackupWant want:
                Serve(connection, want);
                break;
            case BackupStored stored:
                if (stored.Direct == DirectCommitsAgreed.Version)
                {
                    _agreedOn = connection;
                }

                Answer(stored.Checkpoint, null);
                break;
            case BackupRefused refused:
                Answer(refused.Checkpoint, refused.Refusal);
                break;
            default:
                connection.Close($"The backup sent an unexpected message ({status}).");
                break;
        }
    }

    /// <inheritdoc/>
    public void OnClosed(FramedConnection connection, string reason)
    {
        lock (_lock)
        {
            if (_connection == connection)
            {
                _connection = null;
                _offered?.Answer.TrySetException(new IOException(reason));
            }
        }
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        if (Open is { } connection)
        {
            await connection.DisposeAsync().ConfigureAwait(false);
        }

        _connecting.Dispose();
    }

    private FramedConnection? Open
    {
        get
        {
            lock (_lock)
            {
                return _connection is { IsClosed: false } open ? open : null;
            }
        }
    }

    /// <summary>A checkpoint and a heartbeat may need the connection at the same time, and share it.</summary>
    private async Task<FramedConnection> ConnectAsync(CancellationToken cancellation)
    {
        await _connecting.WaitAsync(cancellation).ConfigureAwait(false);
        try
        {
            return Open ?? await DialAsync(cancellation).ConfigureAwait(false);
        }
        finally
        {
            _connecting.Release();
        }
    }

    private async Task<FramedConnection> DialAsync(CancellationToken cancellation)
    {
        Place place = await ServerAddress.FindAsync(options.LocationSocket!, Server, cancellation)
            .ConfigureAwait(false);
        if (place.Kind != BackupServer.Kind)
        {
            if (HasSent)
            {
                TakenOver?.Invoke(place.Node.Value);
            }

            throw new IOException($"{place.Node} itself runs a program in a group of this name.");
        }

        FramedConnection connection =
            await ServerDialer.DialAsync(options, place, this, cancellation).ConfigureAwait(false);
        if (options.Settings.Part is { } part)
        {
            connection.Send<BackupMessage>(new BackupAbout(part));
        }
        else if (Query is { Checkpoint: not null } query)
        {
            connection.Send<BackupMessage>(query); // before anything that may be cut off
        }

        lock (_lock)
        {
            return _connection = connection;
        }
    }

    private void Serve(FramedConnection connection, BackupWant want)
    {
        if (store.Segments.ById(want.Segment) is not { } file || want.Length > BackupLimits.ChunkBytes
            || want.Offset + want.Length > file.Length)
        {
            connection.Close($"The backup requested a range of segment {want.Segment} that does not exist.");
            return;
        }

        using IMemoryOwner<byte> room = MemoryPool<byte>.Shared.Rent(BackupLimits.ChunkBytes);
        Memory<byte> bytes = room.Memory[..(int)want.Length];
        try
        {
            file.ReadBodies(want.Offset, bytes.Span);
        }
        catch (IOException broken)
        {
            connection.Close($"Segment {want.Segment} cannot be read: {broken.Message}");
            return;
        }

        connection.Send<BackupMessage>(new BackupPart(want.Segment, want.Offset, bytes));
        connection.Flush();
    }

    private void Answer(long number, Refusal? refusal)
    {
        lock (_lock)
        {
            if (_offered is { } offered && offered.Number == number)
            {
                offered.Answer.TrySetResult(refusal);
            }
        }
    }
}
