using System.Collections.Concurrent;
using System.Net;

namespace Ccr.DatabaseConformance;

/// <summary>
/// Forwards TCP connections, and reports each request and reply of one of them as a step. It does not read the data,
/// so it works for any protocol, also with TLS.
/// </summary>
internal sealed class Proxy(string name, DnsEndPoint server, Steps steps) : TcpProxy(server)
{
    /// <summary>The first connection that sends this much is that of the transaction under test.</summary>
    public const int MarkBytes = 20_000;

    private static readonly TimeSpan LateReplyTimeout = TimeSpan.FromSeconds(2);

    private readonly ConcurrentDictionary<Connection, int> _sent = new();
    private readonly ConcurrentDictionary<Connection, bool> _awaitsReply = new();
    private volatile Connection? _marked;

    public DnsEndPoint Server { get; } = server;

    public void ClearMark()
    {
        _sent.Clear();
        _marked = null;
    }

    protected override async Task CarryAsync(Connection connection)
    {
        // Disposal without a shutdown resets a socket that is being read.
        using (connection.Server)
        using (connection.Client)
        {
            await base.CarryAsync(connection);
        }

        _awaitsReply.TryRemove(connection, out _);
    }

    protected override async Task SendAsync(Connection connection, bool isRequest, Memory<byte> data)
    {
        bool isNewMessage = isRequest != _awaitsReply.GetValueOrDefault(connection);
        _awaitsReply[connection] = isRequest;
        if (isRequest && _sent.AddOrUpdate(connection, data.Length, (_, sum) => sum + data.Length) >= MarkBytes)
        {
            _marked ??= connection;
        }

        if (isNewMessage && connection == _marked && !await steps.PassAsync(name, isRequest, connection.Client.Dispose))
        {
            throw new IOException("The message is lost.");
        }

        await base.SendAsync(connection, isRequest, data);
        if (isRequest && connection.Client.SafeHandle.IsClosed)
        {
            // The server must execute a late request. It does not answer one whose rest was lost with the client.
            await Task.WhenAny(
                connection.Server.ReceiveAsync(Memory<byte>.Empty).AsTask(), Task.Delay(LateReplyTimeout));
        }
    }
}
