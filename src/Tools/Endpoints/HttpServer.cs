using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using Ccr.Client.Watching;
using Ccr.Protocol;
using Ccr.Transport;

namespace Ccr.Services.Endpoints;

/// <summary>A client's connection.</summary>
/// <param name="Socket">Its socket.</param>
/// <param name="Tls">Null for plain HTTP.</param>
internal sealed record HttpCaller(Socket Socket, HttpTls.Handshake? Tls);

/// <summary>Accepts HTTP and HTTPS on one port. Every connection has a deadline, and their number is limited.</summary>
internal sealed class HttpServer : IAsyncDisposable
{
    public const int ConnectionsMax = 128;

    private const byte TlsHandshakeRecord = 22;

    private static readonly TimeSpan Deadline = TimeSpan.FromSeconds(30);

    private readonly HttpTls _tls;
    private readonly RareWords _failures;
    private readonly CancellationTokenSource _stopping = new();

    /// <summary>The oldest first.</summary>
    private readonly List<Socket> _open = [];
    private Task _accepting = Task.CompletedTask;

    /// <exception cref="IOException">It cannot listen there.</exception>
    public HttpServer(IPEndPoint address, HttpTls tls, RareWords failures)
    {
        (_tls, _failures) = (tls, failures);
        Listener = FrameDialer.NewSocket(address.AddressFamily);
        try
        {
            Listener.Bind(address);
            Listener.Listen(TransportLimits.Backlog);
        }
        catch (SocketException e)
        {
            Listener.Dispose();
            throw new IOException(
                $"Cannot listen for HTTP on {address}: {Printable.Clause(e.Message)}. Check the setting Http.", e);
        }
    }

    internal delegate Task<EndpointResponse> Handler(
        HttpRequest request, HttpCaller caller, CancellationToken cancellation);

    public Socket Listener { get; }

    public void Start(Handler handler) => _accepting = Task.Run(() => AcceptAsync(handler));

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync().ConfigureAwait(false);
        await _accepting.ConfigureAwait(false);
        Listener.Dispose();
        _stopping.Dispose();
        _failures.End();
    }

    private async Task AcceptAsync(Handler handler)
    {
        CancellationToken stopping = _stopping.Token;
        while (!stopping.IsCancellationRequested)
        {
            try
            {
                Socket socket = await Listener.AcceptAsync(stopping).ConfigureAwait(false);
                Admit(socket)?.Dispose();
                _ = Task.Run(() => ServeAsync(socket, handler, stopping), CancellationToken.None);
            }
            catch (OperationCanceledException)
            {
                return;
            }
            catch (SocketException e)
            {
                _failures.Say($"A connection could not be accepted: {e.Message}");
                await Task.Delay(TransportLimits.AcceptPauseMs, CancellationToken.None).ConfigureAwait(false);
            }
        }
    }

    /// <summary>At the limit the oldest connection is closed, so that silent clients cannot fail a probe.</summary>
    private Socket? Admit(Socket socket)
    {
        lock (_open)
        {
            _open.Add(socket);
            Socket oldest = _open[0];
            return _open.Count > ConnectionsMax && _open.Remove(oldest) ? oldest : null;
        }
    }

    private async Task ServeAsync(Socket socket, Handler handler, CancellationToken stopping)
    {
        using CancellationTokenSource deadline = CancellationTokenSource.CreateLinkedTokenSource(stopping);
        deadline.CancelAfter(Deadline);
        try
        {
            byte[] buffer = new byte[1024];
            socket.NoDelay = true;
            await OnPoolAsync(socket.ReceiveAsync(buffer, SocketFlags.Peek, deadline.Token).AsTask());
            using NetworkStream plain = new(socket);
            using SslStream? secure = buffer[0] == TlsHandshakeRecord ? new SslStream(plain) : null;
            HttpCaller caller = new(
                socket, secure is null ? null : await _tls.AcceptAsync(secure, deadline.Token).ConfigureAwait(false));
            await RespondAsync(secure ?? (Stream)plain, caller, handler, deadline.Token).ConfigureAwait(false);
            await (secure?.ShutdownAsync() ?? Task.CompletedTask).WaitAsync(deadline.Token).ConfigureAwait(false);
            socket.Shutdown(SocketShutdown.Send);
            while (await OnPoolAsync(socket.ReceiveAsync(buffer, deadline.Token).AsTask()) > 0)
            {
                // Closing with unread input would reset the connection, and could discard the response.
            }
        }
        catch (AuthenticationException e)
        {
            _failures.Say($"The TLS handshake failed: {e.GetBaseException().Message}");
        }
        catch (Exception e) when (e is IOException or SocketException or OperationCanceledException
            or ObjectDisposedException)
        {
            // The client has left, or was too slow.
        }
        finally
        {
            socket.Dispose();
            lock (_open)
            {
                _open.Remove(socket);
            }
        }
    }

    private async Task RespondAsync(Stream stream, HttpCaller caller, Handler handler, CancellationToken cancellation)
    {
        string? head = await OnPoolAsync(HttpMessages.ReadHeadAsync(stream, cancellation));
        HttpRequest? request = head is null ? null : HttpMessages.Parse(head);
        EndpointResponse response;
        try
        {
            response = head is null
                ? EndpointResponse.Text(431, $"The headers exceed {HttpMessages.HeadBytesMax} bytes.")
                : request is null ? EndpointResponse.Text(400, "The request is not valid HTTP/1.1.")
                : request.Method is not ("GET" or "HEAD") ? EndpointResponse.Text(405, "These endpoints are read-only.")
                : await handler(request, caller, cancellation).ConfigureAwait(false);
        }
        catch (Exception e) when (e is not OperationCanceledException)
        {
            _failures.Say($"{e.GetType().Name}: {e.Message}");
            response = EndpointResponse.Text(500, "The request failed. The node's log has the cause.");
        }

        await stream.WriteAsync(HttpMessages.Format(response, request?.Method != "HEAD"), cancellation)
            .ConfigureAwait(false);
    }

    /// <summary>In ccr-manager, the thread that polls the sockets also runs transactions.</summary>
    private static async Task<T> OnPoolAsync<T>(Task<T> receiving)
    {
        T received = await receiving.ConfigureAwait(false);
        await Task.Yield();
        return received;
    }
}
