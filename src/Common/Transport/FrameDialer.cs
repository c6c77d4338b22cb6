using System.Net;
using System.Net.Sockets;
using System.Security.Authentication;
using Ccr.Protocol.Names;

namespace Ccr.Transport;

/// <summary>Connects to a <see cref="FrameListener"/>. It tries once: repeat it from outside.</summary>
internal static class FrameDialer
{
    /// <summary>Connects.</summary>
    /// <param name="address">"unix:PATH" or "tcp:HOST:PORT".</param>
    /// <param name="cancellation">Ends the attempt.</param>
    /// <exception cref="IOException">Nobody could be reached there; the message says where and why.</exception>
    /// <exception cref="FormatException">The address is none.</exception>
    public static async Task<Socket> ConnectAsync(string address, CancellationToken cancellation)
    {
        FrameAddress target = FrameAddress.Parse(address);
        SocketException? last = null;
        try
        {
            foreach (EndPoint endPoint in await target.ResolveAsync(cancellation).ConfigureAwait(false))
            {
                Socket socket = NewSocket(endPoint.AddressFamily);
                try
                {
                    await socket.ConnectAsync(endPoint, cancellation).ConfigureAwait(false);

                    // The socket keeps the peer's address. Its first reading fails once the connection has been reset.
                    _ = endPoint is IPEndPoint ? socket.RemoteEndPoint : null;
                    return socket;
                }
                catch (SocketException e)
                {
                    last = e;
                    socket.Dispose();
                }
                catch
                {
                    socket.Dispose();
                    throw;
                }
            }
        }
        catch (SocketException e)
        {
            last = e;
        }

        throw new IOException($"Cannot connect to {target}: {Reason(target, last)}", last);
    }

    /// <summary>Connects to a service of this node, by the path of its socket.</summary>
    /// <returns>For <see cref="FramedConnection.Start(Carrier, IFrameSink, FramedConnectionOptions)"/>.</returns>
    /// <inheritdoc cref="ConnectAsync"/>
    public static async Task<Carrier> ConnectToServiceAsync(string path, CancellationToken cancellation) =>
        Platform.IsWindows
            ? await PipeDialer.ConnectAsync(path, cancellation).ConfigureAwait(false)
            : new SocketCarrier(await ConnectAsync("unix:" + path, cancellation).ConfigureAwait(false));

    /// <summary>
    /// Connects to a service of another node. With certificates both ends prove who they are; without, the other end
    /// has to be on this machine (SEM-23).
    /// </summary>
    /// <param name="address">"unix:PATH" or "tcp:HOST:PORT"; TLS is for TCP alone.</param>
    /// <param name="node">The node that is expected to answer.</param>
    /// <param name="own">What is shown to it; null: this node has no certificates.</param>
    /// <param name="cancellation">Ends the attempt.</param>
    /// <returns>For <see cref="FramedConnection.Start(Carrier, IFrameSink, FramedConnectionOptions)"/>.</returns>
    /// <exception cref="IOException">It is not reached, or not believed; the message says why.</exception>
    /// <exception cref="FormatException">The address is none.</exception>
    public static Task<Carrier> ConnectToNodeAsync(
        string address, NodeName node, NodeCredentials? own, CancellationToken cancellation) =>
        ConnectToNodeAsync(address, node, own, TimeProvider.System, cancellation);

    /// <inheritdoc cref="ConnectToNodeAsync(string, NodeName, NodeCredentials, CancellationToken)"/>
    internal static async Task<Carrier> ConnectToNodeAsync(
        string address, NodeName node, NodeCredentials? own, TimeProvider time, CancellationToken cancellation)
    {
        if (FrameAddress.Parse(address) is { IsUnix: true } here)
        {
            return await ConnectToServiceAsync(here.Path, cancellation).ConfigureAwait(false);
        }

        Socket socket = await ConnectAsync(address, cancellation).ConfigureAwait(false);
        IPEndPoint peer = (IPEndPoint)socket.RemoteEndPoint!;

        if (own is null && IsHere(peer.Address))
        {
            return new SocketCarrier(socket, called: node);
        }

        if (own is null)
        {
            socket.Dispose();
            throw new IOException(
                $"{node} is on another machine, {address}, and this node has no certificate: create one with 'ccrctl "
                + "node init NAME'.",
                new AuthenticationException());
        }

        // Who does not speak TLS may take our greeting for the beginning of something long, and wait for its end.
        using CancellationTokenSource late = new(TransportLimits.GreetingMax, time);
        using CancellationTokenSource either =
            CancellationTokenSource.CreateLinkedTokenSource(cancellation, late.Token);
        try
        {
            return await TlsCarrier.CallAsync(
                socket, own, new PeerValidator(node, applicationsToo: false), either.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException e) when (!cancellation.IsCancellationRequested)
        {
            throw new IOException(
                $"{node} at {address} failed authentication: it did not complete a node's TLS handshake in time.", e);
        }
        catch (IOException e)
        {
            throw new IOException($"{node} at {address} failed authentication: {e.Message}.", e);
        }
    }

    /// <summary>
    /// Connects and begins to receive; past the socket where this process itself listens there
    /// (<see cref="FrameListenerOptions.TakesOwnProcess"/>).
    /// </summary>
    /// <inheritdoc cref="ConnectAsync"/>
    public static async Task<FramedConnection> DialAsync(
        string address, IFrameSink sink, CancellationToken cancellation)
    {
        FrameAddress target = FrameAddress.Parse(address);
        return target.IsUnix && OwnListeners.Find(target.Path)?.TryTake(sink) is { } own
            ? own
            : FramedConnection.Start(
                target.IsUnix
                    ? await ConnectToServiceAsync(target.Path, cancellation).ConfigureAwait(false)
                    : new SocketCarrier(await ConnectAsync(address, cancellation).ConfigureAwait(false)),
                sink);
    }

    internal static Socket NewSocket(AddressFamily family)
    {
        bool isUnix = family == AddressFamily.Unix;
        Socket socket = new(family, SocketType.Stream, isUnix ? ProtocolType.Unspecified : ProtocolType.Tcp);
        if (!isUnix)
        {
            socket.NoDelay = true;
            TcpKeepAlive.Watch(socket);
        }

        return socket;
    }

    private static bool IsHere(IPAddress address) =>
        IPAddress.IsLoopback(address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address);

    private static string Reason(FrameAddress target, SocketException? e)
    {
        if (target.IsUnix && e?.SocketErrorCode == SocketError.AccessDenied)
        {
            return Denied(target.Path);
        }

        if (target.IsUnix && !File.Exists(target.Path))
        {
            return "there is no such socket. Is the service started, and is this its data directory?";
        }

        return e?.SocketErrorCode switch
        {
            null => "the host has no address.",
            SocketError.ConnectionRefused => "the connection was refused. Is the service started?",
            _ => $"{e.Message} ({e.SocketErrorCode}).",
        };
    }

    /// <summary>The socket keeps this user out, or a folder above it does: the lowest that is seen.</summary>
    private static string Denied(string path)
    {
        string? seen = Path.GetFullPath(path);
        while (seen is not null && !Path.Exists(seen))
        {
            seen = Path.GetDirectoryName(seen);
        }

        string what = File.Exists(seen) ? "connect to it" : $"enter the directory '{seen}'";
        return $"this user may not {what}. Run as the user who started the service, or as a member of the group that "
            + "its setting Access:Group names.";
    }
}
