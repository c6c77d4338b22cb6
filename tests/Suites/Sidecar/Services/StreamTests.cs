using System.Diagnostics.CodeAnalysis;
using System.Net.WebSockets;
using Grpc.Core;
using Grpc.Net.Client;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Ccr.Sidecar.Tests.Services;

/// <summary>WebSockets and gRPC without a transaction pass a service's sidecar.</summary>
[Trait("Category", "Integration")]
public sealed class StreamTests(Deployment deployment) : IClassFixture<Deployment>
{
    [Fact]
    public async Task A_WebSocket_passes_and_does_not_hold_up_a_stop()
    {
        await using WebApplication program = NewProgram(HttpProtocols.Http1);
        program.UseWebSockets().Run(async http =>
        {
            using WebSocket socket = await http.WebSockets.AcceptWebSocketAsync();
            byte[] one = new byte[1];
            while ((await socket.ReceiveAsync(one, default)).Count > 0)
            {
                await socket.SendAsync(new[] { (byte)(one[0] + 1) }, WebSocketMessageType.Binary, true, default);
            }
        });
        SidecarApp chat = await StartAsync("chat", program);
        using ClientWebSocket client = new() { Options = { Proxy = null } };
        await client.ConnectAsync(new($"ws://{chat.Url.Authority}/"), Wait.Token());
        byte[] count = [0];

        for (int round = 0; round < 3; round++)
        {
            await client.SendAsync(count, WebSocketMessageType.Binary, true, Wait.Token());
            await client.ReceiveAsync(count, Wait.Token());
        }

        Assert.Equal(3, count[0]);
        chat.Sidecar.Process.Signal("TERM");
        Assert.Equal(0, await chat.Sidecar.Process.ExitCodeAsync(SidecarLimits.Stop * 0.75));
    }

    [Fact]
    public async Task A_gRPC_call_passes_with_its_streams_and_its_status()
    {
        await using WebApplication program = NewProgram(HttpProtocols.Http2);
        program.MapGrpcService<Echo>();
        SidecarApp echo = await StartAsync("echo", program);
        using GrpcChannel channel =
            GrpcChannel.ForAddress(echo.Url, new() { HttpHandler = new SocketsHttpHandler { UseProxy = false } });

        using AsyncDuplexStreamingCall<string, string> call = Begin([]);
        foreach (string word in (string[])["one", "two"])
        {
            await call.RequestStream.WriteAsync(word);
            Assert.True(await call.ResponseStream.MoveNext());
            Assert.Equal(word, call.ResponseStream.Current);
        }

        await call.RequestStream.CompleteAsync();
        Assert.Equal(StatusCode.AlreadyExists, await StatusOfAsync(call));

        using AsyncDuplexStreamingCall<string, string> empty = Begin([]);
        await empty.RequestStream.CompleteAsync();
        Assert.Equal(StatusCode.AlreadyExists, await StatusOfAsync(empty));

        using AsyncDuplexStreamingCall<string, string> inTransaction = Begin(new() { { "ccr-action-bin", [1] } });
        Assert.Equal(StatusCode.Unknown, await StatusOfAsync(inTransaction));

        AsyncDuplexStreamingCall<string, string> Begin(Metadata headers) => channel.CreateCallInvoker()
            .AsyncDuplexStreamingCall(Echo.Method, null, new(headers, cancellationToken: Wait.Token()));

        static async Task<StatusCode> StatusOfAsync(AsyncDuplexStreamingCall<string, string> call) =>
            (await Assert.ThrowsAsync<RpcException>(() => call.ResponseStream.MoveNext())).StatusCode;
    }

    [Fact]
    public async Task Requests_without_a_transaction_leave_room_for_one_with_it()
    {
        await using WebApplication program = NewProgram(HttpProtocols.Http1);
        TaskCompletionSource never = new();
        program.Run(async http =>
        {
            await http.Response.Body.FlushAsync();
            await (http.Request.Path == "/events" ? never.Task.WaitAsync(http.RequestAborted) : Task.CompletedTask);
        });
        SidecarApp feed = await StartAsync("feed", program);
        SidecarApp shop = await deployment.StartSidecarAsync("shop", Deployment.Calling(feed));
        using HttpClient http = new(new SocketsHttpHandler { UseProxy = false, MaxResponseDrainSize = 0 });
        List<HttpResponseMessage> responses = [];

        for (int count = 0; count < SidecarLimits.Connections; count++)
        {
            responses.Add(await http.GetAsync($"{feed.Url}events", HttpCompletionOption.ResponseHeadersRead));
        }

        Assert.Equal(SidecarLimits.PassedRequests, responses.Count(one => one.IsSuccessStatusCode));
        Assert.Contains("Sidecar:Listen is full", await http.GetStringAsync($"{feed.Sidecar.HealthUrl}health"));
        (await shop.RunAsync(async work => Assert.Equal(200, (await work.SendAsync("GET", "feed/price")).Status)))
            .AssertCommitted();
        responses.ForEach(one => one.Dispose());
    }

    private static WebApplication NewProgram(HttpProtocols protocols)
    {
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder(["--urls=http://127.0.0.1:0"]);
        builder.Logging.ClearProviders();
        builder.WebHost.ConfigureKestrel(
            kestrel => kestrel.ConfigureEndpointDefaults(endpoint => endpoint.Protocols = protocols));
        builder.Services.AddGrpc();
        return builder.Build();
    }

    private async Task<SidecarApp> StartAsync(string name, WebApplication program)
    {
        await program.StartAsync();
        return await deployment.StartSidecarAsync(
            name, [.. Deployment.Serving(name), $"Sidecar:Program={program.Urls.First()}"]);
    }

    /// <summary>Returns each word, and ends with an error.</summary>
    [BindServiceMethod(typeof(Echo), nameof(Bind))]
    [SuppressMessage("Performance", "CA1852", Justification = "gRPC binds only virtual methods.")]
    internal class Echo
    {
        public static Method<string, string> Method { get; } = new(
            MethodType.DuplexStreaming, nameof(Echo), nameof(TalkAsync), Marshallers.StringMarshaller,
            Marshallers.StringMarshaller);

        public static void Bind(ServiceBinderBase binder, Echo? echo) => binder.AddMethod(
            Method, echo is null ? null : new DuplexStreamingServerMethod<string, string>(echo.TalkAsync));

        public virtual async Task TalkAsync(
            IAsyncStreamReader<string> words, IServerStreamWriter<string> echoes, ServerCallContext context)
        {
            while (await words.MoveNext(context.CancellationToken))
            {
                await echoes.WriteAsync(words.Current, context.CancellationToken);
            }

            throw new RpcException(new(StatusCode.AlreadyExists, "That was all."));
        }
    }
}
