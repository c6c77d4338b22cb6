using System.Net;
using System.Net.Sockets;
using Ccr.ApplicationSimulation.Network;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;

namespace Ccr.ApplicationSimulation.Scheduling;

/// <summary>Stands for sockets, Kestrel and SocketsHttpHandler. See <see cref="RewritingContext"/>.</summary>
public static class NetworkRedirects
{
    private static int s_kestrelPort;

    [Replaces(typeof(Socket), ".ctor")]
    public static Socket NewSocket(AddressFamily family, SocketType type, ProtocolType protocol) =>
        ModelSocket.Create();

    [Replaces(typeof(Socket))]
    public static void Bind(this Socket socket, EndPoint address) => ((ModelSocket)socket).TakePort();

    [Replaces(typeof(Socket))]
    public static void Listen(this Socket socket, int backlog) => ((ModelSocket)socket).StartListening();

    [Replaces(typeof(Socket))]
    public static ValueTask<Socket> AcceptAsync(this Socket socket, CancellationToken cancel) =>
        ((ModelSocket)socket).TakeConnectionAsync(cancel);

    [Replaces(typeof(Socket))]
    public static ValueTask ConnectAsync(this Socket socket, EndPoint address, CancellationToken cancel) =>
        ((ModelSocket)socket).DialAsync(address, cancel);

    [Replaces(typeof(Socket))]
    public static int Send(this Socket socket, ReadOnlySpan<byte> bytes, SocketFlags flags, out SocketError error)
    {
        error = SocketError.Success;
        return ((ModelSocket)socket).Write(bytes);
    }

    [Replaces(typeof(Socket))]
    public static ValueTask<int> ReceiveAsync(
        this Socket socket, Memory<byte> buffer, SocketFlags flags, CancellationToken cancel) =>
        ((ModelSocket)socket).ReadAsync(buffer, cancel);

    [Replaces(typeof(Socket))]
    public static void Shutdown(this Socket socket, SocketShutdown how) => socket.Dispose();

    [Replaces(typeof(Socket), "get_LocalEndPoint")]
    [Replaces(typeof(Socket), "get_RemoteEndPoint")]
    public static EndPoint? Address(this Socket socket) => (socket as ModelSocket)?.Address;

    [Replaces(typeof(Socket), "set_NoDelay")]
    [Replaces(typeof(Socket), "set_Blocking")]
    public static void SetOption(this Socket socket, bool value)
    {
    }

    /// <summary>The simulated network has keepalive on every connection.</summary>
    [Replaces("TcpKeepAlive", "Watch")]
    public static void SetKeepAlive(Socket socket)
    {
    }

    /// <summary>The simulated kernel cannot tell which user owns a connection.</summary>
    [Replaces("SocketOwner", "WayFor")]
    public static Delegate? OwnerLookup(Socket listening) => null;

    /// <summary>The probe needs a real SocketsHttpHandler, and no simulated request goes through one.</summary>
    [Replaces("OutsideRequests", "SeesRequests")]
    public static bool SeesRequests() => true;

    [Replaces(typeof(HttpMessageInvoker), ".ctor")]
    public static HttpMessageInvoker NewInvoker(HttpMessageHandler handler) =>
        new(handler is SocketsHttpHandler real ? new HttpSender(uri => uri.Port, real.ConnectTimeout) : handler);

    [Replaces(typeof(WebHostBuilderKestrelExtensions))]
    public static IWebHostBuilder UseKestrelCore(IWebHostBuilder builder) =>
        builder.ConfigureServices(services => services.AddSingleton<IServer>(provider =>
        {
            _ = provider.GetRequiredService<IOptions<KestrelServerOptions>>().Value; // calls Listen
            return new WebServer(s_kestrelPort);
        }));

    [Replaces(typeof(KestrelServerOptions))]
    public static void Listen(
        this KestrelServerOptions options, IPAddress address, int port, Action<ListenOptions> configure) =>
        options.Listen(address, s_kestrelPort = Switchboard.Instance.Bind(), configure);
}
