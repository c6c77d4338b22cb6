using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Logging;

namespace Ccr.Sidecar;

/// <summary>Serves the connections of a <see cref="SocketListener"/>.</summary>
internal interface IConnectionHandler
{
    /// <summary>The only message to a connection beyond the limit.</summary>
    ReadOnlyMemory<byte> Overloaded { get; }

    /// <summary>The handler holds the connection while it is in a transaction, and obeys its token.</summary>
    Task ServeAsync(Stream stream, PortConnections.Connection connection);
}

/// <summary>A listening socket with a limited number of connections.</summary>
internal sealed class SocketListener(IConnectionHandler handler, ILogger logger) : IDisposable
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(100);

    private readonly TaskCompletionSource _unused = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private Socket? _listener;
    private string _address = "";

    /// <summary>The connections, and one for the loop that accepts them.</summary>
    private int _users;

    public PortConnections Connections { get; } = new();

    public void ListenOnLoopback(int port, string setting)
    {
        _listener = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        Bind(new IPEndPoint(IPAddress.Loopback, port), setting);
        Start();
    }

    /// <summary>Only the owner and the group may connect. Nobody can before the file has that mode.</summary>
    public void ListenAt(string path, string setting)
    {
        _listener = new(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        Bind(new UnixDomainSocketEndPoint(path), setting);
        if (!OperatingSystem.IsWindows())
        {
            File.SetUnixFileMode(
                path,
                UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.GroupRead | UnixFileMode.GroupWrite);
        }

        Start();
    }

    /// <summary>Takes no new connection, and stops the spare ones. It stops the others at the limit.</summary>
    public async Task DrainAsync(CancellationToken limit)
    {
        _listener?.Dispose();
        Connections.Drain();
        using (limit.Register(Connections.StopAll))
        {
            await (Volatile.Read(ref _users) == 0 ? Task.CompletedTask : _unused.Task);
        }
    }

    public void Dispose()
    {
        _listener?.Dispose();
        Connections.StopAll();
    }

    private void Bind(EndPoint address, string setting)
    {
        _address = $"{address}";
        try
        {
            _listener!.Bind(address);
        }
        catch (SocketException e)
        {
            throw new IOException($"The sidecar cannot listen at {address} ({e.Message}). Change {setting}.", e);
        }
    }

    private void Start()
    {
        _listener!.Listen();
        _users = 1;
        _ = AcceptAsync(_listener);
    }

    private async Task AcceptAsync(Socket listener)
    {
        while (true)
        {
            try
            {
                Socket socket = await listener.AcceptAsync(CancellationToken.None);
                Interlocked.Increment(ref _users);
                PortConnections.Connection? connection = Connections.TryAdd();
                _ = Task.Run(() => ServeAsync(socket, connection), CancellationToken.None);
            }
            catch (Exception e) when (e is ObjectDisposedException
                or SocketException { SocketErrorCode: SocketError.OperationAborted })
            {
                Release();
                return;
            }
            catch (SocketException e)
            {
                SidecarLog.SidecarConnectionFailed(logger, e, _address);
                await Task.Delay(Pause, CancellationToken.None); // the process may be out of file descriptors
            }
        }
    }

    private async Task ServeAsync(Socket socket, PortConnections.Connection? connection)
    {
        try
        {
            using Socket closed = socket;
            await using NetworkStream stream = new(socket);
            if (socket.ProtocolType == ProtocolType.Tcp)
            {
                socket.NoDelay = true;
            }

            await (connection is null ? RefuseAsync(stream) : handler.ServeAsync(stream, connection));
            socket.Shutdown(SocketShutdown.Both); // closing with a read under way would reset the connection
        }
        catch (Exception e) when (e is IOException or SocketException or OperationCanceledException)
        {
            // The program has gone, or has been too slow.
        }
        catch (Exception e)
        {
            SidecarLog.SidecarConnectionFailed(logger, e, _address);
        }
        finally
        {
            connection?.Dispose();
            Release();
        }
    }

    /// <summary>Waits a moment for the program's first message, so that its write does not fail.</summary>
    private async Task RefuseAsync(NetworkStream stream)
    {
        await stream.WriteAsync(handler.Overloaded);
        using CancellationTokenSource limit = new(Pause);
        _ = await stream.ReadAsync(new byte[SidecarLimits.LineBytes], limit.Token);
    }

    private void Release()
    {
        if (Interlocked.Decrement(ref _users) == 0)
        {
            _unused.TrySetResult();
        }
    }
}
