using System.Net;
using System.Net.Sockets;

namespace Ccr.NodeCrashes;

/// <summary>What a relay does to the octets that it carries.</summary>
internal sealed class RelayFaults
{
    private readonly Lock _lock = new();
    private readonly Random _random;
    private int _delayMsMax;

    public RelayFaults(int seed) => _random = new Random(seed);

    /// <summary>Each piece waits up to so long, on each connection apart: so connections overtake each other.</summary>
    public int DelayMsMax
    {
        get => Volatile.Read(ref _delayMsMax);
        set => Volatile.Write(ref _delayMsMax, value);
    }

    public TimeSpan NextDelay()
    {
        lock (_lock)
        {
            return TimeSpan.FromMilliseconds(_random.Next(DelayMsMax + 1));
        }
    }
}

/// <summary>
/// Carries TCP connections from a listener in one namespace to an address as another one sees it. A reset on one side
/// is a reset on the other, an end an end.
/// </summary>
internal sealed class Relay : TcpProxy
{
    private readonly Func<Socket> _newSocket;
    private readonly RelayFaults _faults;

    public Relay(Socket listener, IPEndPoint at, Func<Socket> newSocket, IPEndPoint target, RelayFaults faults)
    {
        (_newSocket, _faults) = (newSocket, faults);
        listener.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.ReuseAddress, true);
        Forward(at, target, listener);
    }

    /// <summary>Ends one direction of every connection: the sender sees nothing of it.</summary>
    public void HalfClose()
    {
        foreach (Socket socket in Connections.SelectMany(c => new[] { c.Client, c.Server }).Where(s => s.Connected))
        {
            Shutdown(socket, SocketShutdown.Send);
        }
    }

    protected override void Dispose(bool disposing)
    {
        Disconnect(reset: true);
        base.Dispose(disposing);
    }

    protected override Socket NewSocket(EndPoint target) => _newSocket();

    protected override Task HoldAsync(bool isRequest) =>
        _faults.DelayMsMax > 0 ? Task.Delay(_faults.NextDelay()) : Task.CompletedTask;

    protected override Task CarryAsync(Connection connection)
    {
        return ResetOnErrorAsync(async () =>
        {
            await connection.ConnectAsync();
            await Task.WhenAll(OneWayAsync(isRequest: true), OneWayAsync(isRequest: false));
        });

        Task OneWayAsync(bool isRequest) => ResetOnErrorAsync(async () =>
        {
            await PumpAsync(connection, isRequest);
            Shutdown(connection.Receiver(isRequest), SocketShutdown.Send);
        });

        async Task ResetOnErrorAsync(Func<Task> step)
        {
            try
            {
                await step();
            }
            catch (Exception broken) when (broken is SocketException or ObjectDisposedException)
            {
                connection.Close(reset: true);
            }
        }
    }
}
