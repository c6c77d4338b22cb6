using System.Net;
using System.Net.Sockets;

namespace Ccr.Http.Tests;

/// <summary>A dying server resets a connection just after the handshake. HttpClient does not wrap that error.</summary>
public sealed class ResetConnectionTests
{
    private const string Address = "http://127.0.0.1/";

    [Fact]
    public async Task A_discovery_fails_as_with_any_other_lost_connection()
    {
        using SocketsHttpHandler handler = Resetting();
        using HttpClient client = new(handler);

        IOException error = await Assert.ThrowsAsync<IOException>(
            () => Discovery.AskAsync(client, "stock", Address, isUrgent: true, CancellationToken.None));

        Assert.StartsWith($"POST {Address}{Discovery.Name} failed: ", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_query_leaves_the_response_unmarked()
    {
        using SocketsHttpHandler handler = Resetting();
        using HttpRequestMessage request = new(HttpMethod.Post, Address);
        using HttpResponseMessage response = new(HttpStatusCode.OK);

        await ResponseQuery.RestoreMarkAsync(request, response, "context", 1, handler, CancellationToken.None);

        Assert.False(response.Headers.Contains(ResponseMarks.Header));
    }

    private static SocketsHttpHandler Resetting() => new() { ConnectCallback = ConnectAsync, UseProxy = false };

    private static async ValueTask<Stream> ConnectAsync(SocketsHttpConnectionContext context, CancellationToken cancel)
    {
        using TcpListener listener = new(IPAddress.Loopback, 0);
        listener.Start();
        Socket socket = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        await socket.ConnectAsync(listener.LocalEndpoint, cancel);
        NetworkStream stream = new(socket, ownsSocket: true);
        (await listener.AcceptSocketAsync(cancel)).Close(timeout: 0);
        Assert.True(socket.Poll(TimeSpan.FromSeconds(30), SelectMode.SelectRead));
        return stream;
    }
}
