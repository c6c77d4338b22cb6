using System.Net;

namespace Ccr.Artemis;

/// <summary>
/// The listening sockets of the inbound doors, and the service address. <see cref="DoorService"/> opens them when a
/// checkpoint server connects.
/// </summary>
/// <param name="poller">Watches the listeners.</param>
/// <param name="take">Takes who has called.</param>
/// <param name="isFull">Whether further clients have to wait in the backlog.</param>
/// <param name="time">The clock.</param>
internal sealed class InboundListeners(
    Poller poller, Action<Door, NonBlockingSocket, IPEndPoint> take, Func<bool> isFull, TimeProvider time)
    : IDisposable
{
    // Until the lease of a killed door has expired, its machine may still answer for the address.
    private static readonly TimeSpan AnnouncePeriod = TimeSpan.FromSeconds(ServiceAddress.LeaseSeconds + 1);
    private static readonly TimeSpan RenewInterval = TimeSpan.FromSeconds(1);

    private readonly Dictionary<Door, NonBlockingSocket> _listeners = [];
    private readonly List<NonBlockingSocket> _resetProbes = [];
    private ServiceAddress? _address;
    private long? _openedAt;
    private long _renewedAt;
    private Task _renewing = Task.CompletedTask;

    /// <summary>Listens where the settings say, and nowhere else.</summary>
    /// <param name="settings">The group's.</param>
    /// <param name="lost">Connections that a lost machine had at this address: they are reset.</param>
    /// <exception cref="IOException">It cannot.</exception>
    internal void Open(GroupSettings settings, IEnumerable<(IPEndPoint Own, IPEndPoint Caller)> lost)
    {
        CloseAllBut(settings.Doors);
        if (_address?.ToString() != settings.Address)
        {
            _address?.GiveUp();
            _address = null;
            _address = settings.Address is null ? null : ServiceAddress.Parse(settings.Address).Take();
            _renewedAt = time.GetTimestamp();
        }

        if (time.GetElapsedTime(_renewedAt) >= 2 * RenewInterval)
        {
            _address?.Renew();
        }

        // In this order: a port that is listened at cannot be bound, and who hears of the address is not refused.
        List<(NonBlockingSocket Socket, IPEndPoint Caller)> probes =
            [.. lost.Select(Bound).OfType<(NonBlockingSocket, IPEndPoint)>()];
        _resetProbes.AddRange(probes.Select(probe => probe.Socket));
        _openedAt = time.GetTimestamp();
        foreach (Door door in settings.Doors.Where(door => door.LeadsIn && !_listeners.ContainsKey(door)))
        {
            IPEndPoint address = new(IPAddress.Parse(door.Host), door.Port);
            NonBlockingSocket listener = NonBlockingSocket.Tcp(address.AddressFamily).Listening(address);
            _listeners[door] = poller.Watch(listener, _ => Accept(door));
        }

        _address?.Announce();

        // A caller who only waits would never learn that his connection is gone. Asked for a new one between the same
        // ports he answers that he has one, and this kernel answers that with a reset (RFC 9293, 3.5.1).
        probes.ForEach(probe => probe.Socket.Connect(probe.Caller));
    }

    /// <summary>
    /// Repeats the announcement of the address, and accepts clients for which there was no descriptor.
    /// </summary>
    internal void Poll()
    {
        foreach (Door door in _listeners.Keys)
        {
            Accept(door);
        }

        if (_openedAt is { } at && time.GetElapsedTime(at) < AnnouncePeriod)
        {
            _address?.Announce();
        }
        else
        {
            EndResetProbes();
        }
    }

    /// <summary>Extends the address's lease when that is due, without delaying any connection.</summary>
    internal void RenewAddress()
    {
        if (_address is { } address && _renewing.IsCompleted && time.GetElapsedTime(_renewedAt) >= RenewInterval)
        {
            (_renewing, _renewedAt) = (Task.Run(address.Renew), time.GetTimestamp());
        }
    }

    /// <summary>The backup may have the address by now, or take it soon.</summary>
    internal void StopAnnouncing() => _openedAt = null;

    /// <summary>Stops accepting clients.</summary>
    internal void Close() => CloseAllBut([]);

    public void Dispose()
    {
        Close();
        EndResetProbes();
        _address?.GiveUp();
    }

    private static (NonBlockingSocket, IPEndPoint)? Bound((IPEndPoint Own, IPEndPoint Caller) lost)
    {
        NonBlockingSocket socket = NonBlockingSocket.Tcp(lost.Own.AddressFamily);
        if (socket.Bind(lost.Own) == 0)
        {
            return (socket, lost.Caller);
        }

        socket.Dispose(); // that address has stayed with the lost machine
        return null;
    }

    private void EndResetProbes()
    {
        _resetProbes.ForEach(socket => socket.Dispose());
        _resetProbes.Clear();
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
        while (!isFull() && _listeners[door].Accept() is var (socket, caller))
        {
            take(door, socket, caller);
        }
    }
}
