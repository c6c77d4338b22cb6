using System.Net.Sockets;
using Ccr.ApplicationSimulation.Scheduling;

namespace Ccr.ApplicationSimulation.Network;

/// <summary>One end of a TCP connection. Its messages arrive in order: bytes, or the parts of an HTTP call.</summary>
internal sealed class ConnectionEnd : IDisposable
{
    private readonly Switchboard _network;
    private readonly Queue<object> _received = [];
    private TaskCompletionSource? _changed;
    private long _lastArrivalUs;
    private bool _hasPeerClosed, _isReset;

    /// <summary>Creates both ends of a connection.</summary>
    public ConnectionEnd(Switchboard network, SimulatedProcess process, SimulatedProcess other) =>
        (_network, Process, Peer) = (network, process, new ConnectionEnd(network, other, this));

    private ConnectionEnd(Switchboard network, SimulatedProcess process, ConnectionEnd peer) =>
        (_network, Process, Peer) = (network, process, peer);

    public SimulatedProcess Process { get; }

    public ConnectionEnd Peer { get; }

    public bool IsClosed { get; private set; }

    /// <summary>True if the network drops all that this end sends from now on.</summary>
    private bool IsCut { get; set; }

    private static Scheduler Scheduler => Scheduler.Instance;

    public void Send(object message)
    {
        if (!IsClosed && !IsCut)
        {
            _network.Sending?.Invoke(this, message);
            Transmit(() => Peer._received.Enqueue(message));
        }
    }

    /// <summary>Returns null when either end has closed the connection.</summary>
    /// <exception cref="SocketException">The connection was reset.</exception>
    public async ValueTask<object?> ReceiveAsync(CancellationToken cancel = default)
    {
        while (_received.Count == 0 && !IsClosed && !_hasPeerClosed && !_isReset)
        {
            await (_changed = new(TaskCreationOptions.RunContinuationsAsynchronously)).Task.WaitAsync(cancel);
        }

        return IsClosed ? null
            : _received.TryDequeue(out object? message) || !_isReset ? message
            : throw new SocketException((int)SocketError.ConnectionReset);
    }

    /// <summary>The next message, and so each later one, arrives no sooner than after this time.</summary>
    public void Delay(long us) => _lastArrivalUs = Math.Max(_lastArrivalUs, Scheduler.NowUs + us);

    /// <summary>Breaks the connection. Each end learns of it after the messages that are under way.</summary>
    public void Reset()
    {
        Transmit(() => Peer._isReset = true);
        Peer.Transmit(() => _isReset = true);
        IsCut = Peer.IsCut = true;
    }

    public void Dispose()
    {
        Transmit(() => Peer._hasPeerClosed = true);
        IsClosed = true;
        Scheduler.Post(Process, 1, () => _changed?.TrySetResult());
    }

    private void Transmit(Action arrive)
    {
        if (IsClosed || IsCut)
        {
            return;
        }

        // The kernel receives, because a process that thaws runs its held steps in any order.
        _lastArrivalUs = Math.Max(_lastArrivalUs, _network.ArrivalUs(Process, Peer.Process));
        Scheduler.Post(null, _lastArrivalUs - Scheduler.NowUs, () =>
        {
            arrive();
            Scheduler.Post(Peer.Process, 0, () => Peer._changed?.TrySetResult());
        });
    }
}
