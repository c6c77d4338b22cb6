using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;

namespace Ccr.Artemis.Groups.Support;

/// <summary>Passes connections from a port of 127.0.0.2 to the same one of 127.0.0.1: a link that can be cut.</summary>
internal sealed class Relay : IDisposable
{
    internal const string Host = "127.0.0.2";

    private readonly TcpListener _listener;
    private readonly Socket _reserved = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
    private readonly ConcurrentBag<Socket> _sockets = [];

    /// <summary>The port is held, without listening, so that nobody is given it while its server is down.</summary>
    internal Relay()
    {
        _reserved.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        _listener = new TcpListener(IPAddress.Parse(Host), Target.Port);
        _listener.Start();
        _ = AcceptAsync();
    }

    /// <summary>Where the server has to listen.</summary>
    internal IPEndPoint Target => (IPEndPoint)_reserved.LocalEndPoint!;

    /// <summary>Ends the connections that there are, with what is on its way in them.</summary>
    internal void Cut()
    {
        while (_sockets.TryTake(out Socket? socket))
        {
            socket.Close(0);
        }
    }

    public void Dispose()
    {
        _listener.Dispose();
        _reserved.Dispose();
        Cut();
    }

    private async Task AcceptAsync()
    {
        while (true)
        {
            _ = PassAsync(await _listener.AcceptSocketAsync());
        }
    }

    private async Task PassAsync(Socket caller)
    {
        using Socket called = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        await using NetworkStream near = new(caller, ownsSocket: true);
        caller.NoDelay = true;
        _sockets.Add(caller);
        await called.ConnectAsync(Target);
        await using NetworkStream far = new(called);
        await Task.WhenAny(near.CopyToAsync(far), far.CopyToAsync(near));
    }
}
