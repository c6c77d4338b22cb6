using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;

namespace Ccr.DatabaseConformance;

/// <summary>
/// Forwards TCP connections, and reports each request and reply of one of them as a step. It does not read the data,
/// so it works for any protocol, also with TLS.
/// </summary>
internal sealed class Proxy : IDisposable
{
    /// <summary>The first connection that sends this much is that of the transaction under test.</summary>
    public const int MarkBytes = 20_000;

    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly ConcurrentDictionary<Link, bool> _links = new();
    private readonly ConcurrentDictionary<Link, int> _sent = new();
    private readonly string _name;
    private readonly Steps _steps;
    private volatile Link? _marked;

    public Proxy(string name, DnsEndPoint server, Steps steps)
    {
        (_name, Server, _steps) = (name, server, steps);
        _listener.Start();
        _ = AcceptAsync();
    }

    public DnsEndPoint Server { get; }

    public int Port => ((IPEndPoint)_listener.LocalEndpoint).Port;

    /// <summary>While it is set, new connections are closed at once.</summary>
    public bool IsDown { get; set; }

    public void ClearMark()
    {
        _sent.Clear();
        _marked = null;
    }

    public void Disconnect()
    {
        foreach (Link link in _links.Keys)
        {
            link.Dispose();
        }
    }

    public void Dispose()
    {
        _listener.Dispose();
        Disconnect();
    }

    private async Task AcceptAsync()
    {
        while (true) // until the listener is disposed of
        {
            _ = ServeAsync(await _listener.AcceptSocketAsync());
        }
    }

    private async Task ServeAsync(Socket client)
    {
        using Link link = new(client);
        try
        {
            client.NoDelay = _links[link] = true;
            if (!IsDown)
            {
                await link.Server.ConnectAsync(Server);
                await Task.WhenAny(ForwardAsync(link, isRequest: true), ForwardAsync(link, isRequest: false));
            }
        }
        finally
        {
            _links.TryRemove(link, out _);
        }
    }

    private async Task ForwardAsync(Link link, bool isRequest)
    {
        (Socket from, Socket to) = isRequest ? (link.Client, link.Server) : (link.Server, link.Client);
        byte[] buffer = new byte[65536];
        while (await from.ReceiveAsync(buffer.AsMemory()) is > 0 and var count)
        {
            bool isNewMessage = isRequest != link.AwaitsReply;
            link.AwaitsReply = isRequest;
            if (isRequest && _sent.AddOrUpdate(link, count, (_, sum) => sum + count) >= MarkBytes)
            {
                _marked ??= link;
            }

            if (isNewMessage && link == _marked && !await _steps.PassAsync(_name, isRequest, link.Client.Dispose))
            {
                return;
            }

            await to.SendAsync(buffer.AsMemory(0, count));
            if (from.SafeHandle.IsClosed)
            {
                await to.ReceiveAsync(Memory<byte>.Empty); // the server must execute a late request
            }
        }
    }

    private sealed class Link(Socket client) : IDisposable
    {
        public Socket Client => client;

        public Socket Server { get; } = new(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };

        public bool AwaitsReply { get; set; }

        public void Dispose()
        {
            client.Dispose();
            Server.Dispose();
        }
    }
}
