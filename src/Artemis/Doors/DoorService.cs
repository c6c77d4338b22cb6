namespace Ccr.Artemis;

/// <summary>
/// The doors of one group, in a process of their own: it outlives the program and its checkpoint server, so that
/// connections from outside see a pause where those were killed (docs/DOORS.md).
/// </summary>
public sealed class DoorService : IDisposable
{
    private static readonly TimeSpan LaunchLook = TimeSpan.FromMilliseconds(1);

    private readonly GroupFolder _folder;
    private readonly TimeProvider _time = TimeProvider.System;
    private readonly Poller _poller = new();
    private readonly DoorConnections _connections;
    private readonly DoorNetwork _network;
    private readonly Entrances _entrances;
    private readonly DoorLine _line;
    private bool _isOver; // the program does not come back
    private long _servedAt;
    private long _lookedAt;

    private DoorService(GroupFolder folder)
    {
        _folder = folder;
        _line = new DoorLine(folder.DoorSocket, _poller, Answer);
        _connections = new DoorConnections(_poller, _line.Tell, _time);
        _network = new DoorNetwork(folder, _poller, _connections, _time);
        _entrances = new Entrances(_poller, _connections.Take, _time);
        _servedAt = _time.GetTimestamp();
    }

    /// <summary>
    /// Serves on the calling thread: until the program has ended, or nobody has served the group for a minute.
    /// </summary>
    /// <param name="folder">The group.</param>
    /// <param name="cancellation">Ends it; all connections are reset.</param>
    /// <exception cref="IOException">The group has a door already.</exception>
    public static void Serve(GroupFolder folder, CancellationToken cancellation)
    {
        ArgumentNullException.ThrowIfNull(folder);
        using IDisposable claim = folder.ClaimDoor();
        _ = Libc.setsid(); // the keys of the terminal are for the program
        Directory.SetCurrentDirectory("/");
        using DoorService door = new(folder);
        _ = Task.Run(() => Rehearsal.Compile(IsOfDoor, cancellation), cancellation);
        while (!cancellation.IsCancellationRequested && door.IsNeeded())
        {
            door.Turn();
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _entrances.Dispose();
        _network.Dispose();
        _line.Dispose();
        _poller.Dispose();
    }

    private static bool IsOfDoor(string type) => new[]
    {
        "Door", "Call", nameof(Passage), nameof(OctetLog), nameof(Entrances), nameof(ServiceAddress), nameof(Porter),
        nameof(PlainSocket), nameof(Poller),
    }.Any(name => type.Contains(name, StringComparison.Ordinal));

    private bool IsNeeded()
    {
        _servedAt = _line.HasServer ? _time.GetTimestamp() : _servedAt;
        TimeSpan patience = _isOver && _connections.All.Count == 0 ? TimeSpan.Zero
            : _network.Doors.Count == 0 ? DoorLimits.OpenPatience
            : DoorLimits.RestartPatience;
        return _line.HasServer || (File.Exists(_folder.DoorSocket) && _time.GetElapsedTime(_servedAt) < patience);
    }

    private void Turn()
    {
        _poller.Turn(_network.IsExpected && _line.HasServer ? LaunchLook : DoorLimits.LookEvery);
        try
        {
            if (_network.IsExpected)
            {
                _network.TryEnter();
            }

            if (_time.GetElapsedTime(_lookedAt) >= DoorLimits.LookEvery)
            {
                _lookedAt = _time.GetTimestamp();
                _entrances.Look();
                _connections.Look();
                _connections.Holds.Report(_connections.All.Count)?.Write(_folder);
            }
        }
        catch (IOException failed)
        {
            _line.Tell(new DoorWord(DoorVerb.Say, $"The door has failed: {failed.Message}"));
        }
    }

    private void Answer(DoorWord word)
    {
        try
        {
            Do(word);
            if (word.Verb != DoorVerb.Commit)
            {
                _line.Tell(new DoorWord(DoorVerb.Done, word.Verb == DoorVerb.Holds && _network.HoldsAnswers() ? 1 : 0));
            }
        }
        catch (Exception failed) when (failed is IOException or InvalidDataException)
        {
            _isOver |= word.Verb == DoorVerb.Open;
            _line.Tell(new DoorWord(DoorVerb.Failed, failed.Message));
        }
    }

    private void Do(DoorWord word)
    {
        switch (word.Verb)
        {
            case DoorVerb.Open:
                Open(GroupSettings.Read(_folder) ?? new GroupSettings());
                break;
            case DoorVerb.Run or DoorVerb.Restart:
                _network.GoBack(word.Number, isRestart: word.Verb == DoorVerb.Restart);
                break;
            case DoorVerb.Built:
                _network.Built(word.Number);
                break;
            case DoorVerb.Mark:
                _network.AcceptAll();
                _connections.Mark(word.Number);
                break;
            case DoorVerb.Commit:
                _connections.Commit(word.Number);
                break;
            case DoorVerb.End or DoorVerb.Close:
                End(letsGo: word.Verb == DoorVerb.End);
                break;
            case not DoorVerb.Holds:
                throw new IOException(
                    $"The door, process {Environment.ProcessId}, is of another version of Ccr: end it.");
        }
    }

    private void Open(GroupSettings settings)
    {
        foreach (Door door in settings.Doors.Where(door => !door.LeadsIn))
        {
            _connections.Ways.Learn(door.Host);
        }

        _entrances.Open(settings, Callers.TakeLost(_folder));
        _network.Doors = settings.Doors;
        _isOver = false;
        _connections.TellAll();
        if (_folder.Init is not null)
        {
            _network.TryEnter(); // the door before this one was killed
        }
    }

    private void End(bool letsGo)
    {
        _isOver = true;
        _entrances.Close();
        if (letsGo)
        {
            _network.LetAllGo();
            return;
        }

        _network.Dispose();
        foreach (DoorConnection connection in _connections.All.ToArray())
        {
            _connections.Do(connection, connection.Reset);
        }
    }
}
