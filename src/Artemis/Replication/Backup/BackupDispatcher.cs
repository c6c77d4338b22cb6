using System.Collections.Concurrent;
using Ccr.Client;
using Ccr.Protocol.Ber;
using Ccr.Protocol.Messages;
using Ccr.Transport;

namespace Ccr.Artemis;

/// <summary>
/// Routes each connection of a <see cref="BackupServer"/> to its replica. It creates the replica of a part when the
/// home asks for it, and removes it when no checkpoint of the home has that part any more.
/// </summary>
internal sealed class BackupDispatcher(CheckpointServerOptions options, BackupReplica home)
    : IFrameSink, IAsyncDisposable
{
    private readonly ConcurrentDictionary<PartName, BackupReplica> _replicas = new();
    private readonly Lock _lock = new();
    private readonly CancellationTokenSource _stopping = new();
    private Task _changing = Task.CompletedTask; // one change of the replicas after the other
    private IReadOnlyList<PartName> _asked = [];
    private string _address = "";

    /// <summary>Serves the home's checkpoints, and those of all parts that there are: some may be in doubt.</summary>
    /// <param name="address">Where calls are taken.</param>
    /// <param name="status">Of the whole group.</param>
    internal void Serve(string address, StatusPublisher status)
    {
        _address = address;
        home.Compacted = Prune;
        home.Serve(address, status);
        Change(() =>
        {
            Array.ForEach(options.Folder.PartFolders, partFolder => Keep(partFolder.Part!));
            return Task.CompletedTask;
        });
    }

    /// <summary>The problems of the home's replica, and of those of the current parts.</summary>
    internal IEnumerable<StatusProblem> Problems() => _asked.Select(part => _replicas.GetValueOrDefault(part))
        .SelectMany(replica => replica?.Problems() ?? []).Where(one => one.Kind != StatusProblem.NoCheckpoint)
        .Union(home.Problems());

    /// <inheritdoc/>
    public void OnFrame(FramedConnection connection, ReadOnlySpan<byte> frame)
    {
        BackupMessage? message = BackupMessage.Decode(frame, out BerStatus status);
        if (message is not (BackupAbout or BackupRunning { Status.IsEmpty: true, Checkpoint: null })
            && !Admits(connection, message))
        {
            return; // any trusted node may ask for the status
        }

        switch (message)
        {
            case BackupRoom room when connection.Tag is null:
                Change(() => MakeRoomAsync(connection, room.Parts));
                break;
            case BackupAbout about when connection.Tag is null:
                if ((connection.Tag = _replicas.GetValueOrDefault(about.Part)) is null)
                {
                    connection.Close($"The group's home has not registered the part {about.Part} with this backup.");
                }

                break;
            case var _ when !connection.IsClosed:
                ReplicaOf(connection).Handler.Take(connection, message, status);
                break;
        }
    }

    /// <inheritdoc/>
    public void OnClosed(FramedConnection connection, string reason) =>
        ReplicaOf(connection).Handler.Closed(connection);

    /// <summary>Stops all replicas from taking part in transactions.</summary>
    internal async Task StopAsync()
    {
        Task changing;
        lock (_lock)
        {
            _stopping.Cancel();
            changing = _changing;
        }

        await changing.ConfigureAwait(false);
        await Task.WhenAll(_replicas.Values.Append(home).Select(one => one.StopAsync().AsTask())).ConfigureAwait(false);
    }

    /// <summary>Call it after <see cref="StopAsync"/>, once the listener is closed.</summary>
    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(_replicas.Values.Append(home).Select(one => one.DisposeAsync().AsTask()))
            .ConfigureAwait(false);
        _stopping.Dispose();
    }

    private BackupReplica ReplicaOf(FramedConnection connection) => connection.Tag as BackupReplica ?? home;

    /// <summary>The home also sends for the parts that it has adopted. Another node is told why it may not.</summary>
    private bool Admits(FramedConnection connection, BackupMessage? message)
    {
        KnownSender sender = ReplicaOf(connection).Sender;
        string why;
        try
        {
            if (home.Sender.Is(connection.Peer) || sender.Accepts(connection.Peer))
            {
                return true;
            }

            why = KnownSender.OnlyFrom(sender.Node, options.Folder);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            why = e.Message;
        }

        if (message is BackupOffer or BackupAhead or BackupRoom)
        {
            long number = (message as BackupOffer)?.Checkpoint ?? (message as BackupAhead)?.Checkpoint ?? 0;
            connection.Send<BackupMessage>(
                new BackupRefused(number, new(RefusalCode.NotPermitted, why)) { Jacket = BackupLimits.Jacket });
            connection.Flush();
        }

        return false;
    }

    private void Change(Func<Task> change)
    {
        lock (_lock)
        {
            _changing = _stopping.IsCancellationRequested ? _changing : AfterAsync(_changing);
        }

        async Task AfterAsync(Task before)
        {
            await before.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
            try
            {
                await change().ConfigureAwait(false);
            }
            catch (Exception e) when (e is IOException or InvalidDataException or UnauthorizedAccessException)
            {
                options.Events.PartBackupFailed(e.Message);
            }
        }
    }

    private async Task MakeRoomAsync(FramedConnection connection, IReadOnlyList<PartName> parts)
    {
        BackupMessage answer = new BackupStored(0) { Jacket = BackupLimits.Jacket };
        try
        {
            _asked = parts;
            await Task.WhenAll(parts.Select(part => Keep(part).Registered))
                .WaitAsync(BackupLimits.TransferTimeout, options.Time, _stopping.Token).ConfigureAwait(false);
        }
        catch (Exception e) when (e is IOException or InvalidDataException or UnauthorizedAccessException
            or CcrRefusedException or TimeoutException or OperationCanceledException)
        {
            Refusal refusal = new(RefusalCode.Resource, $"The backup cannot accept a part: {e.Message}");
            answer = new BackupRefused(0, refusal) { Jacket = BackupLimits.Jacket };
        }

        connection.Send(answer);
        connection.Flush();
    }

    /// <summary>One more than the home's are kept: a part may learn of a commit that the home never does.</summary>
    private BackupReplica Keep(PartName part) => _replicas.GetOrAdd(part, _ =>
    {
        BackupReplica replica = new(options with
        {
            Folder = options.Folder.PartFolderOf(part),
            Settings = options.Settings with { Keep = options.Settings.Keep + 1 },
        });
        try
        {
            replica.Serve(_address);
            return replica;
        }
        catch
        {
            replica.Close();
            throw;
        }
    });

    private void Prune()
    {
        if (!_replicas.IsEmpty && _changing.IsCompleted)
        {
            Change(PruneAsync);
        }
    }

    private async Task PruneAsync()
    {
        foreach (PartName part in _replicas.Keys.Except(_asked).Except(home.PartHistory.AdoptedPartsOf(home.Store)))
        {
            if (!_replicas[part].IsBusy && _replicas.TryRemove(part, out BackupReplica? replica))
            {
                await replica.DisposeAsync().ConfigureAwait(false);
                options.Folder.PartFolderOf(part).Remove();
            }
        }
    }
}
