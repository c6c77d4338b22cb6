using System.Net.Sockets;
using Ccr.ApplicationSimulation.Scheduling;

namespace Ccr.ApplicationSimulation.Network;

/// <summary>The ports and the TCP connections of all simulated processes. They share one IP address.</summary>
internal sealed class Switchboard(Scheduler scheduler, Random random)
{
    private const int FirstPort = 40_000;

    /// <summary>After this time, TCP keepalive finds that the other machine is lost.</summary>
    private const long KeepAliveUs = 20_000_000;

    private readonly Dictionary<int, (SimulatedProcess Owner, Action<ConnectionEnd>? Accept)> _ports = [];
    private readonly Dictionary<(SimulatedProcess, SimulatedProcess), long> _partedUntilUs = [];
    private readonly List<ConnectionEnd> _open = [];
    private int _lastPort = FirstPort;

    /// <summary>The network of the running seed.</summary>
    public static Switchboard Instance { get; set; } = null!;

    /// <summary>True if a new listener gets the lowest free port, which another process may have had.</summary>
    public bool ReusesPorts { get; init; }

    /// <summary>Is called before each message, and may inject a fault.</summary>
    public Action<ConnectionEnd, object>? Sending { get; init; }

    /// <summary>Reserves a port for the current process.</summary>
    public int Bind()
    {
        int port = ReusesPorts ? Enumerable.Range(FirstPort, _ports.Count + 1).Except(_ports.Keys).Min() : ++_lastPort;
        _ports.Add(port, (scheduler.Current!, null));
        return port;
    }

    public void Listen(int port, Action<ConnectionEnd> accept) => _ports[port] = (scheduler.Current!, accept);

    public void Unbind(int port)
    {
        if (scheduler.Current is { IsDead: false })
        {
            _ports.Remove(port);
        }
    }

    /// <summary>The kernel of a frozen process accepts the connection. A lost machine does not answer.</summary>
    /// <exception cref="SocketException">No process listens on the port.</exception>
    public async Task<ConnectionEnd> ConnectAsync(int port, CancellationToken cancel)
    {
        SimulatedProcess caller = scheduler.Current!, called = _ports.GetValueOrDefault(port).Owner ?? caller;
        long waitUs = called.IsDead ? KeepAliveUs : ArrivalUs(caller, called) - scheduler.NowUs;
        await SimulatedTime.Pause(TimeSpan.FromMicroseconds(waitUs)).WaitAsync(cancel);
        if (_ports.GetValueOrDefault(port) is not ({ IsDead: false } owner, { } accept))
        {
            throw new SocketException((int)(called.IsDead ? SocketError.TimedOut : SocketError.ConnectionRefused));
        }

        ConnectionEnd near = new(this, caller, owner);
        _open.RemoveAll(one => one.IsClosed);
        _open.AddRange(near, near.Peer);
        scheduler.Post(owner, 1, () => accept(near.Peer));
        return near;
    }

    /// <summary>Delays all messages between two processes until the partition ends.</summary>
    public void Partition(SimulatedProcess one, SimulatedProcess other, long forUs) =>
        _partedUntilUs[(one, other)] = _partedUntilUs[(other, one)] = ArrivalUs(one, other) + forUs;

    /// <summary>Breaks all connections of a process.</summary>
    public void Reset(SimulatedProcess process) =>
        _open.FindAll(one => one.Process == process && !one.IsClosed).ForEach(one => one.Reset());

    public long ArrivalUs(SimulatedProcess from, SimulatedProcess to) =>
        Math.Max(scheduler.NowUs, _partedUntilUs.GetValueOrDefault((from, to))) + random.Next(100, 2_000);

    /// <summary>Closes the connections of a process that ends. The ports of a lost machine stay taken.</summary>
    public void Remove(SimulatedProcess process, bool isMachineLost)
    {
        foreach (ConnectionEnd end in _open.FindAll(one => one.Process == process))
        {
            end.Delay(isMachineLost ? KeepAliveUs : 0);
            end.Dispose();
        }

        foreach (int port in _ports.Keys.Where(port => !isMachineLost && _ports[port].Owner == process).ToList())
        {
            _ports.Remove(port);
        }
    }
}
