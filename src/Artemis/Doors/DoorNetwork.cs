using System.Net;

namespace Ccr.Artemis;

/// <summary>
/// The door's side of the group's network, which each start of the program makes anew: where the program calls out, and
/// where it takes its connections up again at a restart.
/// </summary>
internal sealed class DoorNetwork(GroupFolder folder, Poller poller, DoorConnections connections, TimeProvider time)
    : IDisposable
{
    private readonly Dictionary<IPEndPoint, (PlainSocket Socket, Door? Door)> _listeners = [];
    private readonly Dictionary<(IPEndPoint Own, IPEndPoint Door), DoorConnection> _awaited = [];
    private Porter? _porter;
    private bool _isBuilding; // the program is being built anew: whoever calls now takes a connection up again

    internal IReadOnlyList<Door> Doors { get; set; } = [];

    /// <summary>A launcher is about to make the network.</summary>
    internal bool IsExpected { get; private set; }

    /// <summary>The program is no more, and goes on from a checkpoint; 0: it begins anew.</summary>
    internal void GoBack(long number, bool isRestart)
    {
        Leave();
        File.Delete(folder.NetworkSocket); // the next porter that answers is the new one
        HearRest();
        foreach (DoorConnection connection in connections.All.ToArray())
        {
            connections.Do(connection, () =>
            {
                connection.DropInner();
                switch (connection.Passage.GoBack(number))
                {
                    case null:
                        connection.Reset();
                        break;
                    case EndKind.Open or EndKind.Shut:
                        _awaited[connection.Inside] = connection;
                        break;
                }
            });
        }

        (IsExpected, _isBuilding) = (true, isRestart);
    }

    /// <summary>Whether a program that has ended has said or called what no checkpoint covers.</summary>
    internal bool HoldsAnswers()
    {
        AcceptAll();
        foreach (DoorConnection connection in connections.All.ToArray())
        {
            connections.Pump(connection);
        }

        return connections.All.Any(one => one.Passage.Holds || !(one.Door.LeadsIn || one.Passage.IsCertain));
    }

    /// <summary>The program has ended by itself: all that it has said stands.</summary>
    internal void LetAllGo()
    {
        Leave();
        foreach (DoorConnection connection in connections.All.ToArray())
        {
            connections.Do(connection, connection.HasInner || connection.Passage.Ending != Ending.None
                ? () => connection.Passage.Stands(long.MaxValue, new EndState(EndKind.Closed, 0, 0))
                : connection.Reset);
        }

        connections.Commit(long.MaxValue);
    }

    /// <summary>Enters the network, if there is one, and lets the program start.</summary>
    /// <exception cref="IOException">Nobody can listen there.</exception>
    internal void TryEnter()
    {
        if (_porter is not null || (_porter = Porter.TryReach(folder)) is null)
        {
            return;
        }

        IsExpected = false;
        foreach (Door door in Doors.Where(door => !door.LeadsIn))
        {
            Listen(new IPEndPoint(IPAddress.Loopback, door.InnerPort), door);
        }

        foreach ((_, IPEndPoint address) in _awaited.Keys)
        {
            Listen(address, null);
        }

        _porter.Go();
        if (!_isBuilding)
        {
            Open();
        }
    }

    /// <summary>Takes all who have called by now.</summary>
    internal void AcceptAll()
    {
        foreach (IPEndPoint address in _listeners.Keys)
        {
            Accept(address);
        }
    }

    /// <summary>The program is built: who has not called again by now does not.</summary>
    internal void Built(long number)
    {
        AcceptAll();
        foreach (IPEndPoint address in _listeners.Keys.Where(one => _listeners[one].Door is null).ToArray())
        {
            poller.Close(_listeners[address].Socket);
            _listeners.Remove(address);
        }

        foreach (DoorConnection connection in _awaited.Values)
        {
            // One that both sides had shut by the time the jacket looked is the jacket's own affair.
            connections.Do(connection, connection.Passage.Ending == Ending.Finished
                ? () => connection.Passage.Stands(number, new EndState(EndKind.Closed, 0, 0))
                : connection.Reset);
        }

        _awaited.Clear();
        _isBuilding = false;
        Open();
    }

    public void Dispose() => Leave();

    private void Open()
    {
        connections.Porter = _porter;
        foreach (DoorConnection connection in connections.All.ToArray())
        {
            if (!connection.HasInner && connection.Passage.Ending == Ending.None)
            {
                connections.Do(connection, () => connections.CallProgram(connection));
            }

            connections.Pump(connection);
        }

        connections.TellAll();
    }

    private void Leave()
    {
        foreach ((PlainSocket socket, _) in _listeners.Values)
        {
            poller.Close(socket);
        }

        _listeners.Clear();
        _awaited.Clear();
        _porter?.Dispose();
        (_porter, connections.Porter, IsExpected) = (null, null, false);
    }

    /// <summary>A killed program's kernel still sends what it had written, as fast as that is read.</summary>
    private void HearRest()
    {
        long began = time.GetTimestamp();
        List<DoorConnection> behind = [.. connections.All];
        do
        {
            behind.RemoveAll(one => !one.HasInner || one.IsCallingInside || !one.Passage.IsBehind);
            behind.ForEach(connections.HearRest);
        }
        while (behind.Count > 0 && time.GetElapsedTime(began) < DoorLimits.RestPatience);
    }

    private void Listen(IPEndPoint address, Door? door)
    {
        if (!_listeners.ContainsKey(address))
        {
            PlainSocket socket = _porter!.SocketFor(address.AddressFamily).Listening(address);
            _listeners[address] = (poller.Watch(socket, _ => Accept(address)), door);
        }
    }

    private void Accept(IPEndPoint address)
    {
        (PlainSocket listener, Door? door) = _listeners[address];
        while (listener.Accept() is var (socket, caller))
        {
            if (_awaited.Remove((caller, address), out DoorConnection? known) && !known.IsOver)
            {
                connections.Do(known, () => known.CalledFromInside(socket, caller));
            }
            else if (_isBuilding || door is null)
            {
                socket.ForPassing().Dispose(); // in the middle of a connection that a door before this one had
            }
            else
            {
                connections.Take(door, socket, caller);
            }
        }
    }
}
