using Ccr.Client;

namespace Ccr.Artemis;

/// <summary>
/// The main loop of a group's door process. That process outlives the program and its checkpoint server, so that
/// clients see only a pause when those are killed (docs/artemis/failover.md).
/// </summary>
internal sealed class DoorService : IDisposable
{
    private static readonly TimeSpan LaunchPollInterval = TimeSpan.FromMilliseconds(1);

    private readonly GroupFolder _folder;
    private readonly TimeProvider _time = TimeProvider.System;
    private readonly Poller _poller = new();
    private readonly DoorConnections _connections;
    private readonly DoorNetwork _network;
    private readonly InboundListeners _listeners;
    private readonly DoorControlListener _control;
    private bool _isOver; // the program does not come back
    private bool _hasBackup;
    private long _servedAt;
    private long _lookedAt;

    private DoorService(GroupFolder folder)
    {
        _folder = folder;
        _control = new DoorControlListener(folder.DoorSocket, _poller, Answer);
        _connections = new DoorConnections(_poller, _control.Tell, _time);
        _network = new DoorNetwork(folder, _poller, _connections, _time);
        _listeners = new InboundListeners(
            _poller, _connections.Take, () => _connections.All.Count >= DescriptorBudget.Connections, _time);
        _servedAt = _time.GetTimestamp();
    }

    /// <summary>
    /// The types that run in the door process. They are compiled before the first client has to wait.
    /// </summary>
    internal static Type[] ProcessTypes =>
    [
        typeof(DoorService), typeof(DoorControlListener), typeof(DoorMessage), typeof(DoorLimits), typeof(Door),
        typeof(DoorConnections), typeof(DoorConnection), typeof(DoorNetwork), typeof(DoorDialer), typeof(DoorReport),
        typeof(DoorReportJson), typeof(HoldTimes), typeof(ConnectAttempt), typeof(ClientEndpoints), typeof(HeldStream),
        typeof(StreamBuffer), typeof(InboundListeners), typeof(ServiceAddress), typeof(NamespaceAgent),
        typeof(NonBlockingSocket), typeof(Poller),
    ];

    /// <summary>
    /// Serves on the calling thread until the program has ended, or the group has had no checkpoint server for a
    /// minute.
    /// </summary>
    /// <param name="folder">The group.</param>
    /// <param name="cancellation">Stops serving, and resets all connections.</param>
    /// <exception cref="IOException">The group already has a door process.</exception>
    public static void Serve(GroupFolder folder, CancellationToken cancellation)
    {
        ArgumentNullException.ThrowIfNull(folder);
        SupportedSystem.Require();
        using IDisposable claim = folder.ClaimDoor();
        _ = Libc.setsid(); // the keys of the terminal are for the program
        Directory.SetCurrentDirectory("/");
        using DoorService door = new(folder);
        _ = Task.Run(() => WarmUp(folder, cancellation), cancellation);
        while (!cancellation.IsCancellationRequested && door.IsNeeded())
        {
            door.RunOnce();
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        ResetAll(); // no reset can be sent once the service address is gone
        _listeners.Dispose();
        _network.Dispose();
        _control.Dispose();
        _poller.Dispose();
    }

    /// <summary>On a backup, the door opens much later, while clients wait.</summary>
    private static void WarmUp(GroupFolder folder, CancellationToken cancellation)
    {
        JitWarmup.Compile(ProcessTypes, cancellation);
        if (GroupSettings.Read(folder)?.Address is { } address)
        {
            ServiceAddress.Parse(address).Look();
        }
    }

    private bool IsNeeded()
    {
        _servedAt = _control.HasServer ? _time.GetTimestamp() : _servedAt;
        TimeSpan timeout = _isOver && _connections.All.Count == 0 ? TimeSpan.Zero
            : _network.Doors.Count == 0 ? DoorLimits.OpenTimeout
            : DoorLimits.RestartTimeout;
        return _control.HasServer || (File.Exists(_folder.DoorSocket) && _time.GetElapsedTime(_servedAt) < timeout);
    }

    private void RunOnce()
    {
        _poller.Poll(_network.IsExpected && _control.HasServer ? LaunchPollInterval : DoorLimits.PollInterval);
        try
        {
            if (_network.IsExpected)
            {
                _network.TryEnter();
            }

            if (_time.GetElapsedTime(_lookedAt) >= DoorLimits.PollInterval)
            {
                _lookedAt = _time.GetTimestamp();
                if (_control.HasServer || !_hasBackup)
                {
                    _listeners.RenewAddress();
                }
                else
                {
                    _listeners.StopAnnouncing();
                }

                _listeners.Poll();
                _connections.Poll();
                _connections.Holds.Report(_connections.All.Count)?.Write(_folder);
            }
        }
        catch (IOException failed)
        {
            _control.Tell(new DoorMessage(DoorMessageKind.Say, $"The door has failed: {failed.Message}"));
        }
    }

    private void Answer(DoorMessage message)
    {
        try
        {
            Do(message);
            if (message.Kind != DoorMessageKind.Commit)
            {
                _control.Tell(new DoorMessage(DoorMessageKind.Done, message.Kind switch
                {
                    DoorMessageKind.Holds => _network.HoldsAnswers() ? 1 : 0,
                    DoorMessageKind.Mark => _connections.All.Count(one => one.Stream.HasNews),
                    DoorMessageKind.HasOutput => _connections.All.Any(one => one.Stream.HasOutput) ? 1 : 0,
                    _ => 0,
                }));
            }
        }
        catch (Exception failed) when (failed is IOException or InvalidDataException)
        {
            _isOver |= message.Kind is DoorMessageKind.Open or DoorMessageKind.Run;
            _control.Tell(new DoorMessage(DoorMessageKind.Failed, failed.Message));
        }
    }

    private void Do(DoorMessage message)
    {
        switch (message.Kind)
        {
            case DoorMessageKind.Open:
                Open(GroupSettings.Read(_folder) ?? new GroupSettings());
                break;
            case DoorMessageKind.Run:
                OutboundHosts(_network.Doors).ForEach(_connections.Dialer.Resolve); // a mistyped name stops a start
                _network.Rewind(message.Number, isRestart: false);
                break;
            case DoorMessageKind.Restart:
                _network.Rewind(message.Number, isRestart: true);
                break;
            case DoorMessageKind.Built:
                _network.Built(message.Number);
                break;
            case DoorMessageKind.Mark:
                _network.AcceptAll();
                _connections.Mark(message.Number);
                break;
            case DoorMessageKind.Commit:
                _connections.Commit(message.Number);
                break;
            case DoorMessageKind.End or DoorMessageKind.Close:
                End(letsGo: message.Kind == DoorMessageKind.End);
                break;
            case DoorMessageKind.Abort:
                Reset(_connections.All.Where(one => one is { Door.LeadsIn: true, Stream.Holds: true }));
                break;
            case DoorMessageKind.DropInput:
                ResetAll();
                break;
            case DoorMessageKind.Switchover:
                _listeners.StopAnnouncing();
                break;
            case not (DoorMessageKind.Holds or DoorMessageKind.HasOutput):
                throw new IOException(
                    $"The door, process {Environment.ProcessId}, belongs to another version of Ccr. Stop it.");
        }
    }

    private static List<string> OutboundHosts(IEnumerable<Door> doors) =>
        [.. doors.Where(door => !door.LeadsIn).Select(door => door.Host)];

    private void Open(GroupSettings settings)
    {
        _connections.Dialer.TryResolve(OutboundHosts(settings.Doors));
        _listeners.Open(settings, ClientEndpoints.TakeLost(_folder));
        _network.Doors = settings.Doors;
        (_isOver, _hasBackup) = (false, settings.Backup is not null);
        _connections.TellAll();
        if (_folder.Init is not null)
        {
            _network.TryEnter(); // the door before this one was killed
        }
    }

    private void End(bool letsGo)
    {
        _isOver = true;
        _listeners.Close();
        if (letsGo)
        {
            _network.ReleaseAll();
            return;
        }

        _network.Dispose();
        ResetAll();
    }

    private void ResetAll() => Reset(_connections.All);

    private void Reset(IEnumerable<DoorConnection> connections)
    {
        foreach (DoorConnection connection in connections.ToArray())
        {
            _connections.Do(connection, connection.Reset);
        }
    }
}
