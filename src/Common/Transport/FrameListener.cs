using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;

namespace Ccr.Transport;

/// <summary>
/// Accepts connections on a Unix socket (mode 0600, the peer's user id checked; or 0660 for a group) or on a TCP port
/// (under TLS with both ends proved; else of the loopback interface, the user's id checked), and gives the frames of
/// all of them to one sink. On Windows a named pipe stands for the Unix socket.
/// </summary>
internal sealed class FrameListener : IAsyncDisposable
{
    private const string Stopping = "The listener is stopping.";

    private readonly Socket? _socket;
    private readonly PipeAcceptor? _pipes;
    private readonly IFrameSink _sink;
    private readonly FrameListenerOptions _options;
    private readonly ConcurrentDictionary<FramedConnection, bool> _connections = new();
    private readonly CancellationTokenSource _stopping = new();
    private readonly RareWords _words;
    private readonly TlsAcceptor? _tls;
    private readonly LoopbackAccess? _loopback;
    private readonly Task _accepting;
    private int _disposed;

    private FrameListener(Socket? socket, FrameAddress address, IFrameSink sink, FrameListenerOptions options)
    {
        _socket = socket;
        _sink = sink;
        _options = options;
        Address = address.IsUnix ? address.ToString() : ReachedAt((IPEndPoint)socket!.LocalEndPoint!, options);
        _words = new RareWords(options.Log, options.Time);
        if (socket is not null && !address.IsUnix)
        {
            _tls = options.Credentials is { } own ? new TlsAcceptor(own, options, _words, Admit) : null;
            _loopback = _tls is null ? LoopbackAccess.Of(socket, options) : null;
        }

        _pipes = Platform.IsWindows && address.IsUnix && !options.OwnProcessOnly
            ? new PipeAcceptor(address.Path, options.GroupId, _words, Admit)
            : null;
        _accepting = socket is null ? Task.CompletedTask : Task.Run(() => AcceptAsync(socket));
    }

    /// <summary>Where others reach it, with the port that the system chose: "unix:PATH" or "tcp:HOST:PORT".</summary>
    public string Address { get; }

    /// <summary>How many connections are open now.</summary>
    public int Connections => _connections.Count;

    /// <summary>Begins to listen.</summary>
    /// <param name="address">"unix:PATH" or "tcp:HOST:PORT"; port 0 lets the system choose.</param>
    /// <param name="sink">Gets <see cref="IFrameSink.OnOpened"/> for each accepted connection, then its frames.</param>
    /// <param name="options">Limits and rights.</param>
    /// <exception cref="IOException">It cannot listen there; the message says why and what to do.</exception>
    /// <exception cref="FormatException">The address is none.</exception>
    public static FrameListener Start(string address, IFrameSink sink, FrameListenerOptions? options = null)
    {
        ArgumentNullException.ThrowIfNull(sink);
        FrameAddress place = FrameAddress.Parse(address);
        Socket? socket = !place.IsUnix ? ListenOnTcp(place, options)
            : Platform.IsWindows || options is { OwnProcessOnly: true } ? null
            : UnixSocketFile.Listen(place.Path, options?.GroupId);
        FrameListener listener = new(socket, place, sink, options ?? new FrameListenerOptions());
        if ((listener._options.TakesOwnProcess || listener._options.OwnProcessOnly) && place.IsUnix)
        {
            OwnListeners.Add(place.Path, listener);
        }

        return listener;
    }

    /// <summary>A connection from within this process to this listener; null when it takes none.</summary>
    internal FramedConnection? TryTake(IFrameSink sink)
    {
        if (_stopping.IsCancellationRequested || IsFull)
        {
            return null;
        }

        (MemoryCarrier one, MemoryCarrier other) = MemoryCarrier.NewPair();
        FramedConnection taken = Take(one);
        if (_stopping.IsCancellationRequested)
        {
            taken.Close(Stopping); // it came too late to be among those that the end closes
        }

        return FramedConnection.Start(other, sink, null);
    }

    /// <summary>Stops listening, closes every connection and waits until the sink has been told of each.</summary>
    public async ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref _disposed, 1) != 0)
        {
            return;
        }

        if (FrameAddress.Parse(Address) is { IsUnix: true } place)
        {
            OwnListeners.Remove(place.Path, this);
        }

        await _stopping.CancelAsync().ConfigureAwait(false);
        _socket?.Dispose(); // removes a Unix socket's file as well
        await _accepting.ConfigureAwait(false);
        if (Platform.IsWindows && _pipes is not null)
        {
            await _pipes.DisposeAsync().ConfigureAwait(false);
        }

        if (_tls is not null)
        {
            await _tls.DisposeAsync().ConfigureAwait(false);
        }

        foreach (FramedConnection connection in _connections.Keys)
        {
            connection.Close(Stopping);
        }

        foreach (FramedConnection connection in _connections.Keys)
        {
            await connection.DisposeAsync().ConfigureAwait(false);
        }

        _words.End();
        _stopping.Dispose();
    }

    private string Full => $"{_options.ConnectionsMax} connections are open, which is the limit.";

    private bool IsFull => _connections.Count >= _options.ConnectionsMax;

    private static string ReachedAt(IPEndPoint listening, FrameListenerOptions options) => FrameAddress.Tcp(
        options.Host ?? listening.Address.ToString(),
        options.AnnouncedPort > 0 ? options.AnnouncedPort : listening.Port).ToString();

    private static Socket ListenOnTcp(FrameAddress place, FrameListenerOptions? options)
    {
        if (place.ListeningComplaint(options?.Credentials is not null, options?.Host) is { } wrong)
        {
            throw new IOException(wrong);
        }

        IPAddress host = place.LiteralHost!;
        Socket socket = FrameDialer.NewSocket(host.AddressFamily);
        try
        {
            socket.Bind(new IPEndPoint(host, place.Port));
            socket.Listen(TransportLimits.Backlog);
            return socket;
        }
        catch (SocketException e)
        {
            socket.Dispose();
            throw new IOException(
                e.SocketErrorCode == SocketError.AddressAlreadyInUse
                    ? $"Cannot listen on {place}: another process listens there. Stop it, or choose another port."
                    : $"Cannot listen on {place}: {e.Message} ({e.SocketErrorCode}).", e);
        }
    }

    private async Task AcceptAsync(Socket socket)
    {
        while (!_stopping.IsCancellationRequested)
        {
            try
            {
                Admit(await socket.AcceptAsync(_stopping.Token).ConfigureAwait(false));
            }
            catch (OperationCanceledException)
            {
                return;
            }
            catch (ObjectDisposedException)
            {
                return;
            }
            catch (SocketException e) when (!_stopping.IsCancellationRequested)
            {
                _words.Say($"{Address}: a connection could not be accepted: {e.Message} ({e.SocketErrorCode}).");
                await PauseAsync().ConfigureAwait(false);
            }
            catch (SocketException)
            {
                return;
            }
        }
    }

    private async Task PauseAsync()
    {
        try
        {
            TimeSpan pause = TimeSpan.FromMilliseconds(TransportLimits.AcceptPauseMs);
            await Task.Delay(pause, _options.Time, _stopping.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException)
        {
            // Stopping: the accept loop sees it next.
        }
    }

    private void Admit(Socket socket)
    {
        SocketOwner? userAtPort = null;
        string? objection = Objection(socket);
        if (objection is null && _loopback is not null)
        {
            objection = _loopback.Objection(socket, out userAtPort);
        }

        if (objection is not null)
        {
            _words.Say($"{Address}: a connection was rejected. {objection}");
            socket.Dispose();
            return;
        }

        if (socket.AddressFamily != AddressFamily.Unix)
        {
            socket.NoDelay = true;
            TcpKeepAlive.Watch(socket);
        }

        if (_tls is not null)
        {
            _tls.Greet(socket);
        }
        else
        {
            Take(new SocketCarrier(socket, userAtPort));
        }
    }

    /// <summary>While it proved who it is, the last place may have gone.</summary>
    private void Admit(Carrier proved)
    {
        if (IsFull)
        {
            _words.Say($"{Address}: {proved.Description} was rejected. {Full}");
            proved.Dispose();
            return;
        }

        Take(proved);
    }

    private FramedConnection Take(Carrier carrier)
    {
        FramedConnection connection = FramedConnection.Start(carrier, _sink, _options.Connection);
        _connections.TryAdd(connection, true);
        connection.Ended.ContinueWith(
            static (_, state) =>
            {
                (FrameListener listener, FramedConnection ended) = ((FrameListener, FramedConnection))state!;
                listener._connections.TryRemove(ended, out bool _);
            },
            (this, connection), CancellationToken.None, TaskContinuationOptions.ExecuteSynchronously,
            TaskScheduler.Default);
        return connection;
    }

    private string? Objection(Socket socket)
    {
        if (IsFull)
        {
            return Full;
        }

        if (socket.AddressFamily != AddressFamily.Unix || !Platform.IsLinux)
        {
            return null;
        }

        int? userId = SocketPeer.UserIdOf(socket);
        bool allowed = userId is int id && (id == SocketPeer.OwnUserId || id == 0 || _options.GroupId is not null);
        return allowed ? null : $"User id {userId} may not connect.";
    }
}
