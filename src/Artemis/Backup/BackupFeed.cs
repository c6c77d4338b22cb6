using System.Buffers;
using Ccr.Client;
using Ccr.Protocol.Ber;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.Transport;

namespace Ccr.Artemis;

/// <summary>
/// Brings each checkpoint of a group to its backup on another node, before it is promised here. One connection, made
/// when it is needed and kept.
/// </summary>
internal sealed class BackupFeed(CheckpointServerOptions options, GroupStore store) : IFrameSink, IAsyncDisposable
{
    /// <summary>How a line of the log begins that a user has to see.</summary>
    internal const string NeedsUpgrade = "The backup needs an upgrade";

    private readonly Lock _lock = new();
    private readonly SemaphoreSlim _connecting = new(1);
    private readonly TaskCompletionSource _hasNotedEnd = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private FramedConnection? _connection;
    private FramedConnection? _toldOf; // that its backup is older
    private (long Number, TaskCompletionSource<Refusal?> Answer)? _offered;
    private (FramedConnection? Connection, IReadOnlyList<PartName> Parts) _room = (null, []);

    /// <summary>
    /// Told once the node that kept the backup runs the program itself: it was taken over, and must not run here too.
    /// </summary>
    internal Action<string>? TakenOver { get; init; }

    /// <summary>Told whenever the backup has said something.</summary>
    internal Action? Heard { get; init; }

    /// <summary>Whether that node is known to keep the backup: only then it counts what it serves instead.</summary>
    internal bool HasBrought { get; set; }

    private string Server => options.BackupName!;

    /// <summary>Ends when all that the checkpoint needs is durable at the backup.</summary>
    /// <exception cref="CheckpointFailedException">It is not there; the message says why.</exception>
    internal Task BringAsync(
        AtomicActionId action, bool isAlone, Taken taken, BackupPairing? pairing, IReadOnlyList<PartName> parts,
        CancellationToken cancellation) =>
        BringAsync(taken.Number, segments =>
        {
            string launch = options.Folder.LaunchRecord;
            return new BackupOffer(
                taken.Number, action, isAlone, JournalCodec.ToOctets(taken),
                File.Exists(launch) ? File.ReadAllBytes(launch) : [], options.Settings.ToOctets(), segments)
            {
                Pairing = pairing,
                Parts = parts.Count > 0 ? parts : null,
            };
        }, cancellation);

    /// <summary>The same outside any action: the next checkpoint has little to bring.</summary>
    /// <exception cref="CheckpointFailedException">It is not there; the message says why.</exception>
    internal Task BringAheadAsync(long number, CancellationToken cancellation) =>
        BringAsync(number, segments => new BackupAhead(number, segments), cancellation);

    /// <summary>Ends when each of the group's other parts has a Server at the backup.</summary>
    /// <exception cref="CheckpointFailedException">One has not; the message says why.</exception>
    internal async Task AskForRoomAsync(IReadOnlyList<PartName> parts, CancellationToken cancellation)
    {
        if (!parts.SequenceEqual(_room.Parts) || (parts.Count > 0 && _room.Connection != Open))
        {
            _room = (await AskAsync(0, new BackupRoom(parts), cancellation).ConfigureAwait(false), parts);
        }
    }

    /// <summary>Tells that the program has ended; true when the backup has said that it has noted that.</summary>
    internal async Task<bool> TellEndedAsync(int exitCode, bool awaitsAnswer)
    {
        await TryTellAsync(_ => [new BackupEnded(exitCode & 0xFF)], BackupLimits.TellEvery, CancellationToken.None)
            .ConfigureAwait(false);
        if (awaitsAnswer && Open is not null)
        {
            await _hasNotedEnd.Task.WaitAsync(BackupLimits.Patience, options.Time)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        return _hasNotedEnd.Task.IsCompleted;
    }

    private async Task BringAsync(
        long number, Func<SegmentName[], BackupMessage> messageOf, CancellationToken cancellation)
    {
        using IDisposable still = store.HoldFolding(); // what is offered stays until it is over there
        Retention.Needs needed = Retention.Needed([number], store.Segments)
            ?? throw new CheckpointFailedException("A segment that the checkpoint needs is damaged here.");
        BackupMessage offer = messageOf([.. needed.Ids.Order().Select(id => store.Segments.ById(id)!.ToName())]);
        await AskAsync(number, offer, cancellation).ConfigureAwait(false);
        HasBrought = true;
    }

    /// <summary>The result is the connection on which the backup has said yes.</summary>
    private async Task<FramedConnection> AskAsync(long number, BackupMessage message, CancellationToken cancellation)
    {
        using CancellationTokenSource patience = new(BackupLimits.Patience, options.Time);
        using CancellationTokenSource limit =
            CancellationTokenSource.CreateLinkedTokenSource(cancellation, patience.Token);
        try
        {
            FramedConnection connection = await ConnectAsync(limit.Token).ConfigureAwait(false);
            TaskCompletionSource<Refusal?> answer = new(TaskCreationOptions.RunContinuationsAsynchronously);
            lock (_lock)
            {
                _offered = (number, answer);
            }

            connection.Send(message);
            connection.Flush();
            if (connection.IsClosed)
            {
                throw new IOException("The connection broke.");
            }

            if (await answer.Task.WaitAsync(limit.Token).ConfigureAwait(false) is { } refusal)
            {
                throw new CheckpointFailedException($"The backup {Server} refused the checkpoint: {refusal.Text}");
            }

            return connection;
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            throw new CheckpointFailedException(
                $"The checkpoint did not reach the backup {Server} within {BackupLimits.Patience.TotalSeconds:F0} s. "
                + "It kept the part that arrived: the next one has less to send.");
        }
        catch (Exception e) when (e is IOException or CcrRefusedException)
        {
            throw new CheckpointFailedException($"The backup {Server} is not reached: {e.Message}", e);
        }
    }

    /// <summary>Tells the backup every so often that the program runs, until it is cancelled.</summary>
    /// <param name="runs">Whether it does.</param>
    /// <param name="isWhole">Whether all its parts do. If not, the backup is only kept in touch with.</param>
    /// <param name="callers">Told at once when they change; null: the backup need not know them.</param>
    /// <param name="cancellation">Ends it.</param>
    internal async Task TellRunningAsync(
        Func<bool> runs, Func<bool> isWhole, Callers? callers, CancellationToken cancellation)
    {
        TimeSpan every = options.Settings is { Witness: null, Doors.Count: 0 }
            ? BackupLimits.TellEvery
            : BackupLimits.TellOften;
        FramedConnection? knows = null;
        try
        {
            while (true)
            {
                await (callers?.Changed.WaitAsync(every, options.Time, cancellation)
                    ?? Task.Delay(every, options.Time, cancellation)).ConfigureAwait(false);
                if (runs())
                {
                    await TryTellAsync(isWhole() ? Running : _ => [], BackupLimits.Dialing, cancellation)
                        .ConfigureAwait(false);
                }

                if (Open is null)
                {
                    await Task.Delay(BackupLimits.TellOften, options.Time, cancellation).ConfigureAwait(false);
                }
            }
        }
        catch (OperationCanceledException)
        {
            // The server ends.
        }

        IEnumerable<BackupMessage> Running(FramedConnection connection)
        {
            IReadOnlyList<BackupCallers> changes = callers?.Changes(anew: knows != connection) ?? [];
            knows = connection;
            return changes.Select(some => new BackupRunning { Callers = some }).DefaultIfEmpty(new BackupRunning());
        }
    }

    /// <summary>Tells the backup something, if it can be reached.</summary>
    private async Task TryTellAsync(
        Func<FramedConnection, IEnumerable<BackupMessage>> messages, TimeSpan within, CancellationToken cancellation)
    {
        using CancellationTokenSource patience = new(within, options.Time);
        using CancellationTokenSource limit =
            CancellationTokenSource.CreateLinkedTokenSource(cancellation, patience.Token);
        try
        {
            FramedConnection connection = await ConnectAsync(limit.Token).ConfigureAwait(false);
            foreach (BackupMessage message in messages(connection))
            {
                connection.Send(message);
            }

            connection.Flush();
        }
        catch (Exception e) when (e is IOException or CcrRefusedException
            || (e is OperationCanceledException && !cancellation.IsCancellationRequested))
        {
            // It is not there: the next checkpoint says so.
        }
    }

    /// <summary>The backup's machine may be lost, and the kernel would take minutes to say so.</summary>
    internal void HangUp() => Open?.Close("The backup is given up.");

    /// <inheritdoc/>
    public void OnFrame(FramedConnection connection, ReadOnlySpan<byte> frame)
    {
        Heard?.Invoke();
        switch (BackupMessage.Decode(frame, out BerStatus status))
        {
            case BackupEnded:
                _hasNotedEnd.TrySetResult();
                break;
            case BackupWant want:
                Serve(connection, want);
                break;
            case BackupStored stored:
                TellIfOlder(connection, stored.Jacket);
                Answer(stored.Checkpoint, null);
                break;
            case BackupRefused refused:
                TellIfOlder(connection, refused.Jacket);
                Answer(refused.Checkpoint, refused.Refusal);
                break;
            default:
                connection.Close($"The backup sent a message that it may not send ({status}).");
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

    /// <summary>A checkpoint and the word that the program runs may want it at the same time: they share it.</summary>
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
            if (HasBrought)
            {
                TakenOver?.Invoke(place.Node.Value);
            }

            throw new IOException($"{place.Node} runs a program in a group of this name itself.");
        }

        FramedConnection connection =
            await PlaceDialer.DialAsync(options, place, this, cancellation).ConfigureAwait(false);
        if (options.Settings.Part is { } part)
        {
            connection.Send<BackupMessage>(new BackupAbout(part));
        }

        lock (_lock)
        {
            return _connection = connection;
        }
    }

    private void Serve(FramedConnection connection, BackupWant want)
    {
        if (store.Segments.ById(want.Segment) is not { } file || want.Length > BackupLimits.PartOctets
            || want.Offset + want.Length > file.Length)
        {
            connection.Close($"The backup asked for a part of segment {want.Segment} that does not exist.");
            return;
        }

        using IMemoryOwner<byte> room = MemoryPool<byte>.Shared.Rent(BackupLimits.PartOctets);
        Memory<byte> octets = room.Memory[..(int)want.Length];
        try
        {
            file.ReadBodies(want.Offset, octets.Span);
        }
        catch (IOException broken)
        {
            connection.Close($"Segment {want.Segment} cannot be read: {broken.Message}");
            return;
        }

        connection.Send<BackupMessage>(new BackupPart(want.Segment, want.Offset, octets));
        connection.Flush();
    }

    /// <summary>It takes what it understands, and would find out only at a take-over that it cannot go on.</summary>
    private void TellIfOlder(FramedConnection connection, int? jacket)
    {
        if ((jacket ?? 0) < BackupLimits.Jacket && Interlocked.Exchange(ref _toldOf, connection) != connection)
        {
            options.Log(
                $"{NeedsUpgrade}: {options.Settings.Backup} has an earlier release of Ccr. Until then it cannot go on "
                + "with a program that this release has started, and keeps none with several processes or a network.");
        }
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
