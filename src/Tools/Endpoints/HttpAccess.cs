using System.Net;
using System.Net.Sockets;
using Ccr.CcrManager;
using Ccr.Client.Watching;
using Ccr.Transport;

namespace Ccr.Services.Endpoints;

/// <summary>Who may read the metrics and the console: the right Look on loopback, and mutual TLS beyond it.</summary>
internal sealed class HttpAccess(CcrManagerOptions node, Socket listener)
{
    private readonly LoopbackAccess? _users =
        LoopbackAccess.Of(listener, new FrameListenerOptions { Access = SocketAccess.Of(node.Access) }, Rights.Look);

    /// <summary>The refusal, or null.</summary>
    public EndpointResponse? Refuse(HttpRequest request, HttpCaller caller)
    {
        // A web page can make its own name resolve to this address (DNS rebinding). It cannot pass TLS with that name,
        // so a scraper may use any name there.
        if (!IsOwn(request.Host, caller) && (caller.Tls is null || request.Path != "/metrics"))
        {
            return EndpointResponse.Text(
                421, "The Host header does not name this node. Use localhost, its address, or its setting Host.");
        }

        string? objection = caller.Tls is { } tls ? tls.Objection
            : caller.Socket.RemoteEndPoint is not IPEndPoint from || !IPAddress.IsLoopback(from.Address)
                ? "Beyond loopback, this needs HTTPS with a client certificate."
            : _users is null ? "This system cannot identify local users: use HTTPS with a client certificate."
            : _users.Objection(caller.Socket, out _);
        return objection is null ? null : EndpointResponse.Text(403, objection);
    }

    private bool IsOwn(string? host, HttpCaller caller) => host is not null
        && (Is(host, "localhost") || Is(host, node.Host) || (caller.Tls is not null && Is(host, node.Node))
            || (IPAddress.TryParse(host, out IPAddress? address) && (IPAddress.IsLoopback(address)
                || address.Equals((caller.Socket.LocalEndPoint as IPEndPoint)?.Address))));

    private static bool Is(string host, string? name) => host.Equals(name, StringComparison.OrdinalIgnoreCase);
}
