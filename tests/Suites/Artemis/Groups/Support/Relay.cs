using System.Net;
using System.Net.Sockets;

namespace Ccr.Artemis.Groups.Support;

/// <summary>A proxy from a port of 127.0.0.2 to the same port of 127.0.0.1.</summary>
internal sealed class Relay : TcpProxy
{
    internal const string Host = "127.0.0.2";

    private readonly Socket _reserved = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);

    /// <summary>The port is held, without listening, so that nobody is given it while its server is down.</summary>
    internal Relay()
    {
        _reserved.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        Forward(new IPEndPoint(IPAddress.Parse(Host), Target.Port), Target);
    }

    /// <summary>Where the server has to listen.</summary>
    internal IPEndPoint Target => (IPEndPoint)_reserved.LocalEndPoint!;

    protected override void Dispose(bool disposing)
    {
        Disconnect(reset: true);
        base.Dispose(disposing);
        _reserved.Dispose();
    }
}
