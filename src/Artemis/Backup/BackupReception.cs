using System.Collections.Concurrent;
using Ccr.Client;
using Ccr.Protocol.Ber;
using Ccr.Protocol.Messages;
using Ccr.Transport;

namespace Ccr.Artemis;

/// <summary>
/// Takes all calls at a backup. Those of a group's home are for its own keeper; each part on another node gets a keeper
/// when the home asks for that, and loses it when no checkpoint of the home has that part any more.
/// </summary>
internal sealed class BackupReception(CheckpointServerOptions options, BackupKeeper home) : IFrameSink, IAsyncDisposable
{
    private readonly ConcurrentDictionary<PartName, BackupKeeper> _keepers = new();
    private readonly Lock _lock = new();
    private readonly CancellationTokenSource _stopping = new();
    private Task _changing = Task.CompletedTask; // one change of the keepers after the other
    private IReadOnlyList<PartName> _asked = [];
    private string _address = "";

    /// <summary>Serves the home's checkpoints, and those of all parts that there are: some may be in doubt.</summary>
    /// <param name="address">Where calls are taken.</param>
    internal void Serve(string address)
    {
        _address = address;
        home.Tidied = Prune;
        home.Serve(address);
        Change(() =>
        {
            Array.ForEach(options.Folder.Lodgings, lodging => Keep(lodging.Part!));
            return Task.CompletedTask;
        });
    }

    /// <inheritdoc/>
    public void OnFrame(FramedConnection connection, ReadOnlySpan<byte> frame)
    {
        BackupMessage? message = BackupMessage.Decode(frame, out BerStatus status);
        switch (message)
        {
            case BackupRoom room when connection.Tag is null:
                Change(() => MakeRoomAsync(connection, room.Parts));
                break;
            case BackupAbout about when connection.Tag is null:
                if ((connection.Tag = _keepers.GetValueOrDefault(about.Part)?.Desk) is null)
                {
                    connection.Close($"The group's home has not asked for room for the part {about.Part}.");
                }

                break;
            case var _ when !connection.IsClosed:
                DeskOf(connection).Take(connection, message, status);
                break;
        }
    }

    /// <inheritdoc/>
    public void OnClosed(FramedConnection connection, string reason) => DeskOf(connection).Closed(connection);

    /// <summary>Nobody takes part in anything any more.</summary>
    internal async Task StopAsync()
    {
        Task changing;
        lock (_lock)
        {
            _stopping.Cancel();
            changing = _changing;
        }

        await changing.ConfigureAwait(false);
        await Task.WhenAll(_keepers.Values.Append(home).Select(one => one.StopAsync().AsTask())).ConfigureAwait(false);
    }

    /// <summary>After <see cref="StopAsync"/>, when no more calls come.</summary>
    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(_keepers.Values.Append(home).Select(one => one.DisposeAsync().AsTask()))
            .ConfigureAwait(false);
        _stopping.Dispose();
    }

    private BackupDesk DeskOf(FramedConnection connection) => connection.Tag as BackupDesk ?? home.Desk;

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
                options.Log($"The backup of a part cannot be kept: {e.Message}");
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
                .WaitAsync(BackupLimits.Patience, options.Time, _stopping.Token).ConfigureAwait(false);
        }
        catch (Exception e) when (e is IOException or InvalidDataException or UnauthorizedAccessException
            or CcrRefusedException or TimeoutException or OperationCanceledException)
        {
            Refusal refusal = new(RefusalCode.Resource, $"No room for a part: {e.Message}");
            answer = new BackupRefused(0, refusal) { Jacket = BackupLimits.Jacket };
        }

        connection.Send(answer);
        connection.Flush();
    }

    /// <summary>One more than the home's are kept: a part may learn of a commit that the home never does.</summary>
    private BackupKeeper Keep(PartName part) => _keepers.GetOrAdd(part, _ =>
    {
        BackupKeeper keeper = new(options with
        {
            Folder = options.Folder.LodgingOf(part),
            Settings = options.Settings with { Keep = options.Settings.Keep + 1 },
        });
        try
        {
            keeper.Serve(_address);
            return keeper;
        }
        catch
        {
            keeper.Close();
            throw;
        }
    });

    private void Prune()
    {
        if (!_keepers.IsEmpty && _changing.IsCompleted)
        {
            Change(PruneAsync);
        }
    }

    private async Task PruneAsync()
    {
        foreach (PartName part in _keepers.Keys.Except(_asked).Except(home.Roster.LodgersOf(home.Store)))
        {
            if (!_keepers[part].IsBusy && _keepers.TryRemove(part, out BackupKeeper? keeper))
            {
                await keeper.DisposeAsync().ConfigureAwait(false);
                options.Folder.LodgingOf(part).Remove();
            }
        }
    }
}
