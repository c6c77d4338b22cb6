using Ccr.Client;
using Ccr.Transport;

namespace Ccr.Artemis;

/// <summary>
/// Keeps the checkpoints of a group that runs on another node. It is a branch of the same atomic action as the program
/// there: a checkpoint may be restarted from at both, or at neither. It has the name that the group's checkpoint server
/// would have on this node, so that a restart here finds what was promised.
/// </summary>
public sealed class BackupServer : IAsyncDisposable
{
    internal const string Kind = "artemis-backup";

    private readonly CheckpointServerOptions _options;
    private readonly BackupKeeper _keeper;
    private readonly BackupDesk _desk;
    private readonly BackupReception _reception;
    private readonly FrameListener _listener;
    private readonly Succession _succession;
    private readonly CancellationTokenSource _stopping = new();
    private Task _preparing = Task.CompletedTask;
    private Task? _keepingDoor;
    private int _disposed;

    private BackupServer(
        CheckpointServerOptions options, BackupKeeper keeper, string listen, FrameListenerOptions listening)
    {
        (_options, _keeper, _desk) = (options, keeper, keeper.Desk);
        _succession = new Succession(options, keeper.Store);
        _reception = new BackupReception(options, keeper);
        _listener = FrameListener.Start("tcp:" + listen, _reception, listening);
        _reception.Serve(_listener.Address);
    }

    /// <summary>The Server's name.</summary>
    public string Name => _options.ServerName;

    /// <summary>Where checkpoints are brought to, "tcp:HOST:PORT".</summary>
    public string Address => _listener.Address;

    /// <summary>Ends when the manager knows the Server and all that it found.</summary>
    public Task Registered => _keeper.Registered;

    internal GroupStore Store => _keeper.Store;

    /// <inheritdoc cref="ProgramWatch.LostAsync"/>
    public Task<int?> LostAsync(TimeSpan silence, CancellationToken cancellation = default) =>
        _desk.Watch.LostAsync(silence, cancellation);

    /// <summary>Whether the group has a witness, as far as its primary has told.</summary>
    public bool HasWitness => File.Exists(_options.Folder.PairingFile);

    /// <summary>Asks the witness whether the program may go on here. If so, it has to: nobody else may.</summary>
    /// <param name="silence">After which the program counts as lost.</param>
    /// <param name="cancellation">Ends the wait.</param>
    /// <returns>Null: it may. Else why not, in a sentence.</returns>
    public Task<string?> ClaimAsync(TimeSpan silence, CancellationToken cancellation = default) =>
        _succession.ClaimAsync(() => _desk.Watch.IsOver(silence, out int? code) && code is null, cancellation);

    /// <summary>Makes ready what a take-over would wait for, once the primary has told what the group needs.</summary>
    /// <param name="doorCommand">See <see cref="CheckpointServerOptions.DoorCommand"/>.</param>
    /// <param name="learnt">Told the group's settings.</param>
    public void StandBy(IReadOnlyList<string> doorCommand, Action<GroupSettings> learnt) => _desk.Learnt = settings =>
    {
        learnt(settings);
        _preparing = PrepareAsync(_preparing, _options with { Settings = settings, DoorCommand = doorCommand });
    };

    /// <summary>Starts to keep the backup of a group.</summary>
    /// <param name="options">The group, and the node that keeps the backup.</param>
    /// <param name="listen">Where checkpoints are brought to, "ADDRESS:PORT"; port 0: any free one.</param>
    /// <param name="host">What other nodes connect to; null: the address that is listened on.</param>
    /// <exception cref="IOException">It cannot start; the message is a sentence.</exception>
    /// <exception cref="InvalidDataException">The journal is damaged; the message says where.</exception>
    public static BackupServer Start(CheckpointServerOptions options, string listen, string? host = null)
    {
        ArgumentNullException.ThrowIfNull(options);
        FrameListenerOptions listening = new()
        {
            Credentials = NodeCredentials.OfNode(new NodeLayout(options.Settings.Node!).Tls),
            ApplicationsToo = true,
            Host = host,
            Log = options.Log,
            Time = options.Time,
        };

        // Parts join a group that has gone on here where its checkpoints were brought to.
        options = options with { Settings = options.Settings with { Listen = listen, ListenHost = host } };
        BackupKeeper keeper = new(options);
        try
        {
            return new BackupServer(options, keeper, listen, listening);
        }
        catch
        {
            keeper.Close();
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

        await _reception.StopAsync().ConfigureAwait(false);
        await _listener.DisposeAsync().ConfigureAwait(false);
        await _stopping.CancelAsync().ConfigureAwait(false);
        await _preparing.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await _succession.DisposeAsync().ConfigureAwait(false);
        await (_keepingDoor ?? Task.CompletedTask).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _stopping.Dispose();
        _desk.Callers.LeaveAsLost(_options.Folder);
        await _reception.DisposeAsync().ConfigureAwait(false);
    }

    private async Task PrepareAsync(Task before, CheckpointServerOptions options)
    {
        await before.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ForceYielding);
        await _succession.MeetAsync(_stopping.Token).ConfigureAwait(false);
        if (options.Settings.Doors.Count > 0)
        {
            _keepingDoor ??= KeepDoorAsync(options);
        }

        Rehearsal.Compile(static _ => true, _stopping.Token);
    }

    /// <summary>A door that runs, and is not open. If none starts, a take-over tries again, and says why.</summary>
    private async Task KeepDoorAsync(CheckpointServerOptions options)
    {
        while (true)
        {
            using DoorLink door =
                await DoorLink.ReachAsync(options, static _ => { }, _stopping.Token).ConfigureAwait(false);
            await door.Ended.WaitAsync(_stopping.Token).ConfigureAwait(false);
            await Task.Delay(BackupLimits.TellEvery, options.Time, _stopping.Token).ConfigureAwait(false);
        }
    }
}
