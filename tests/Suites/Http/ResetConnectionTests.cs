using System.Net;
using System.Net.Sockets;
using Ccr.Protocol.Names;
using Ccr.Transport;

namespace Ccr.Http.Tests;

/// <summary>A dying server resets a connection just after the handshake, so its address cannot be read.</summary>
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

    [Fact]
    public async Task A_call_to_a_node_connects_or_fails_with_the_documented_exception()
    {
        const int Calls = 1_000;
        using TcpListener listener = new(IPAddress.Loopback, 0);
        listener.Start();
        Task resetting = Task.Run(() =>
        {
            for (int i = 0; i < Calls; i++)
            {
                listener.AcceptSocket().Close(timeout: 0);
            }
        });

        for (int i = 0; i < Calls; i++)
        {
            Exception? error = await Record.ExceptionAsync(async () => (await FrameDialer.ConnectToNodeAsync(
                $"tcp:{listener.LocalEndpoint}", NodeName.Parse("b"), null, CancellationToken.None)).Dispose());
            Assert.True(error is null or IOException, $"{error}");
        }

        await resetting;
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
