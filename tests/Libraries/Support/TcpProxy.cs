using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Ccr.Demo;

namespace Ccr.TestSupport;

/// <summary>A TCP proxy that injects faults. A subclass adds its own rule by overriding a step.</summary>
public class TcpProxy : IDisposable
{
    private readonly CancellationTokenSource _stopping = new();
    private readonly ConcurrentQueue<Socket> _listeners = [];
    private readonly ConcurrentDictionary<Connection, bool> _connections = [];
    private volatile Trap? _trap;
    private volatile bool _refuses;

    /// <summary>A proxy that does not listen yet.</summary>
    public TcpProxy()
    {
    }

    /// <summary>A proxy from <see cref="Port"/> to a port on loopback.</summary>
    public TcpProxy(int port)
        : this(new IPEndPoint(IPAddress.Loopback, port))
    {
    }

    /// <summary>A proxy from <see cref="Port"/> to a TCP or Unix socket.</summary>
    public TcpProxy(EndPoint target) => Port = Forward(new IPEndPoint(IPAddress.Loopback, 0), target).Port;

    /// <summary>The port on loopback that leads to the constructor's target.</summary>
    public int Port { get; }

    /// <summary>Holds requests back. Blocked bytes arrive late, as with TCP.</summary>
    public bool BlocksRequests { get; set; }

    /// <summary>Holds responses back.</summary>
    public bool BlocksResponses { get; set; }

    /// <summary>Closes new connections at once.</summary>
    public bool Refuses { get => _refuses; set => _refuses = value; }

    /// <summary>Added to each piece of a response.</summary>
    public TimeSpan Delay { get; set; }

    /// <summary>Texts in requests, each with a replacement of the same length. Set them before the first use.</summary>
    public Dictionary<string, string> Replacements { get; } = [];

    /// <summary>Where new connections lead instead, as after a failover behind one address.</summary>
    public EndPoint? Redirect { get; set; }

    /// <summary>The open connections.</summary>
    protected ICollection<Connection> Connections => _connections.Keys;

    /// <summary>Cancelled on disposal.</summary>
    protected CancellationToken Stopping => _stopping.Token;

    /// <summary>Listens at one more address, which leads to a port on loopback.</summary>
    public IPEndPoint Forward(IPEndPoint from, int port) => Forward(from, new IPEndPoint(IPAddress.Loopback, port));

    /// <summary>Listens at one more address. Returns the address with its actual port.</summary>
    public IPEndPoint Forward(IPEndPoint from, EndPoint target, Socket? listener = null)
    {
        _listeners.Enqueue(listener ??= new Socket(from.AddressFamily, SocketType.Stream, ProtocolType.Tcp));
        listener.Bind(from);
        listener.Listen();
        _ = Task.Run(async () =>
        {
            while (true) // until the listener is disposed
            {
                _ = ServeAsync(await listener.AcceptAsync(), Redirect ?? target);
            }
        });
        return (IPEndPoint)listener.LocalEndPoint!;
    }

    /// <summary>Drops every request with one of these texts. Completes at the first.</summary>
    public Task SwallowAsync(params string[] texts) => SetAsync(new Trap(texts, Arrives: false));

    /// <summary>Forwards a request with this text, and closes its connection in place of the response.</summary>
    public Task LoseAnswerAsync(string text) => SetAsync(new Trap([text], Arrives: true));

    /// <summary>Closes all connections, and refuses new ones.</summary>
    public void Shut()
    {
        Refuses = true;
        Disconnect();
    }

    /// <summary>Accepts connections again, and stops matching requests.</summary>
    public virtual void Open() => (_trap, Refuses) = (null, false);

    /// <summary>Stops blocking and delaying.</summary>
    public void Heal() => (BlocksRequests, BlocksResponses, Delay) = (false, false, default);

    /// <summary>Closes all connections, with FIN or with RST.</summary>
    public void Disconnect(bool reset = false)
    {
        foreach (Connection connection in Connections)
        {
            connection.Close(reset);
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        Dispose(disposing: true);
        GC.SuppressFinalize(this);
    }

    /// <summary>Returns the URLs that lead to the members through this proxy.</summary>
    internal string Forward(LocalEtcd etcd) => string.Join(',', etcd.Ports.Select(
        port => $"{etcd.Scheme}://{Forward(new IPEndPoint(IPAddress.Loopback, KeptPort.Take()), port)}"));

    /// <summary>Shuts a socket down, unless it is closed already.</summary>
    protected static void Shutdown(Socket socket, SocketShutdown how)
    {
        try
        {
            socket.Shutdown(how);
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            // The connection has ended already.
        }
    }

    /// <summary>Stops listening, and closes all connections.</summary>
    protected virtual void Dispose(bool disposing)
    {
        while (_listeners.TryDequeue(out Socket? listener))
        {
            listener.Dispose();
        }

        Shut();
        _stopping.Cancel();
    }

    /// <summary>Creates the socket that will connect to the target.</summary>
    protected virtual Socket NewSocket(EndPoint target) => target switch
    {
        IPEndPoint => new(target.AddressFamily, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true },
        DnsEndPoint => new(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true },
        _ => new(target.AddressFamily, SocketType.Stream, ProtocolType.Unspecified),
    };

    /// <summary>Connects, and pumps until one direction ends. The connection is closed afterwards.</summary>
    protected virtual async Task CarryAsync(Connection connection)
    {
        await connection.ConnectAsync();
        await Task.WhenAny(PumpAsync(connection, isRequest: true), PumpAsync(connection, isRequest: false));
    }

    /// <summary>Applies the faults to one piece, and sends it. An exception ends its direction.</summary>
    protected virtual async Task SendAsync(Connection connection, bool isRequest, Memory<byte> data)
    {
        await HoldAsync(isRequest);
        if (!isRequest && connection.LosesAnswer)
        {
            throw new IOException("The response is lost.");
        }

        if (!isRequest || Passes(connection, data.Span))
        {
            await connection.Receiver(isRequest).SendAsync(data);
        }
    }

    /// <summary>Forwards one direction until its sender closes it.</summary>
    protected async Task PumpAsync(Connection connection, bool isRequest)
    {
        byte[] buffer = new byte[64 << 10];
        while (await connection.Receiver(!isRequest).ReceiveAsync(buffer.AsMemory()) is > 0 and int count)
        {
            await SendAsync(connection, isRequest, buffer.AsMemory(0, count));
        }

        await HoldAsync(isRequest);
    }

    /// <summary>Waits while a direction is blocked, and then for its delay.</summary>
    protected virtual async Task HoldAsync(bool isRequest)
    {
        while (isRequest ? BlocksRequests : BlocksResponses)
        {
            await Task.Delay(TimeSpan.FromMilliseconds(10), Stopping);
        }

        await (!isRequest && Delay > TimeSpan.Zero ? Task.Delay(Delay) : Task.CompletedTask);
    }

    private Task SetAsync(Trap trap) => (_trap = trap).Sprung.Task.WaitAsync(TimeSpan.FromMinutes(1));

    private async Task ServeAsync(Socket client, EndPoint target)
    {
        Connection connection = new(client, NewSocket(target), target);
        try
        {
            client.NoDelay = _connections[connection] = true;
            await (Refuses ? Task.CompletedTask : CarryAsync(connection));
        }
        finally
        {
            _connections.TryRemove(connection, out _);
            connection.Close(reset: false);
        }
    }

    private bool Passes(Connection connection, Span<byte> request)
    {
        foreach ((string text, string replacement) in Replacements)
        {
            while (request.IndexOf(Encoding.ASCII.GetBytes(text)) is >= 0 and int at)
            {
                Encoding.ASCII.GetBytes(replacement).CopyTo(request[at..]);
            }
        }

        if (_trap is not { } trap || !trap.Matches(Encoding.Latin1.GetString(request)))
        {
            return true;
        }

        trap.Sprung.TrySetResult();
        return connection.LosesAnswer = trap.Arrives;
    }

    /// <summary>An accepted socket, and the socket that leads to its target.</summary>
    protected sealed class Connection(Socket client, Socket server, EndPoint target)
    {
        /// <summary>The accepted socket.</summary>
        public Socket Client => client;

        /// <summary>The socket to the target.</summary>
        public Socket Server => server;

        internal bool LosesAnswer { get; set; }

        /// <summary>The socket that requests or responses are sent to.</summary>
        public Socket Receiver(bool isRequest) => isRequest ? server : client;

        /// <summary>Connects to the target.</summary>
        public Task ConnectAsync() => server.ConnectAsync(target);

        /// <summary>Closes both sockets, with FIN or with RST.</summary>
        public void Close(bool reset)
        {
            foreach (Socket socket in (Socket[])[client, server])
            {
                if (reset)
                {
                    socket.Close(0);
                }
                else
                {
                    Shutdown(socket, SocketShutdown.Both);
                    socket.Dispose();
                }
            }
        }
    }

    private sealed record Trap(string[] Texts, bool Arrives)
    {
        public TaskCompletionSource Sprung { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public bool Matches(string request) => Texts.Any(text => request.Contains(text, StringComparison.Ordinal));
    }
}
