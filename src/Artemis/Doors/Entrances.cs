using System.Net;

namespace Ccr.Artemis;

/// <summary>Where the outside finds a group: its address, and the doors that lead in.</summary>
/// <param name="poller">Watches the listeners.</param>
/// <param name="take">Takes who has called.</param>
/// <param name="time">The clock.</param>
internal sealed class Entrances(Poller poller, Action<Door, PlainSocket, IPEndPoint> take, TimeProvider time)
    : IDisposable
{
    private static readonly TimeSpan Aftermath = TimeSpan.FromSeconds(3.5); // a SYN is sent three times in it

    private readonly Dictionary<Door, PlainSocket> _listeners = [];
    private readonly List<PlainSocket> _knocks = [];
    private ServiceAddress? _address;
    private long? _openedAt;

    /// <summary>Listens where the settings say, and nowhere else.</summary>
    /// <param name="settings">The group's.</param>
    /// <param name="lost">Connections that a lost machine had at this address: they are reset.</param>
    /// <exception cref="IOException">It cannot; the message is a sentence.</exception>
    internal void Open(GroupSettings settings, IEnumerable<(IPEndPoint Own, IPEndPoint Caller)> lost)
    {
        CloseAllBut(settings.Doors);
        if (_address?.ToString() != settings.Address)
        {
            _address?.GiveUp();
            _address = null;
            _address = settings.Address is null ? null : ServiceAddress.Parse(settings.Address).Take();
        }

        // In this order: a port that is listened at cannot be bound, and who hears of the address is not refused.
        List<(PlainSocket Socket, IPEndPoint Caller)> knocks =
            [.. lost.Select(Bound).OfType<(PlainSocket, IPEndPoint)>()];
        _knocks.AddRange(knocks.Select(knock => knock.Socket));
        _openedAt = time.GetTimestamp();
        foreach (Door door in settings.Doors.Where(door => door.LeadsIn && !_listeners.ContainsKey(door)))
        {
            IPEndPoint address = new(IPAddress.Parse(door.Host), door.Port);
            PlainSocket listener = PlainSocket.Tcp(address.AddressFamily).Listening(address);
            _listeners[door] = poller.Watch(listener, _ => Accept(door));
        }

        _address?.Announce();

        // A caller who only waits would never learn that his connection is gone. Asked for a new one between the same
        // ports he answers that he has one, and this kernel answers that with a reset (RFC 9293, 3.5.1).
        knocks.ForEach(knock => knock.Socket.Connect(knock.Caller));
    }

    /// <summary>Says again what may have been lost, and takes callers for whom there was no descriptor.</summary>
    internal void Look()
    {
        foreach (Door door in _listeners.Keys)
        {
            Accept(door);
        }

        if (_openedAt is { } at && time.GetElapsedTime(at) < Aftermath)
        {
            _address?.Announce();
        }
        else
        {
            EndKnocks();
        }
    }

    /// <summary>Takes no more callers.</summary>
    internal void Close() => CloseAllBut([]);

    public void Dispose()
    {
        Close();
        EndKnocks();
        _address?.GiveUp();
    }

    private static (PlainSocket, IPEndPoint)? Bound((IPEndPoint Own, IPEndPoint Caller) lost)
    {
        PlainSocket socket = PlainSocket.Tcp(lost.Own.AddressFamily);
        if (socket.Bind(lost.Own) == 0)
        {
            return (socket, lost.Caller);
        }

        socket.Dispose(); // that address has stayed with the lost machine
        return null;
    }

    private void EndKnocks()
    {
        _knocks.ForEach(socket => socket.Dispose());
        _knocks.Clear();
        _openedAt = null;
    }

    private void CloseAllBut(IReadOnlyList<Door> doors)
    {
        foreach (Door door in _listeners.Keys.Except(doors).ToArray())
        {
            poller.Close(_listeners[door]);
            _listeners.Remove(door);
        }
    }

    private void Accept(Door door)
    {
        while (_listeners[door].Accept() is var (socket, caller))
        {
            take(door, socket, caller);
        }
    }
}
