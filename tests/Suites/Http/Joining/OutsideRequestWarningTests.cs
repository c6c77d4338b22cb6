using System.Net;
using System.Net.Sockets;
using System.Transactions;
using Ccr.Client;
using Grpc.Core;
using Grpc.Net.Client;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Testing;
using Xunit.Abstractions;

namespace Ccr.Http.Tests;

/// <summary>A request that changes something, and does not join its transaction, gets one warning.</summary>
[Trait("Category", "Integration")]
public sealed class OutsideRequestWarningTests(World world, ITestOutputHelper output) : JoiningTest(world, output)
{
    private SocketsHttpHandler _handler = null!;
    private HttpClient _client = null!;
    private int _hosts;

    private IEnumerable<FakeLogRecord> Warnings => Log.Records.Where(one => one.Id.Id == 1012);

    private IEnumerable<string?> Destinations => Warnings.Select(one => one.GetStructuredStateValue("Destination"));

    [Fact]
    public async Task Each_client_in_each_place_gets_one_warning_for_each_destination_up_to_a_limit()
    {
        await StartApiAsync();
        using HttpMessageInvoker invoker = new(_handler, disposeHandler: false);
        Func<Uri, Task>[] clients =
        [
            address => _client.PostAsync(address, null),
            address => Task.FromResult(_client.Send(new HttpRequestMessage(HttpMethod.Delete, address))),
            address => invoker.SendAsync(new HttpRequestMessage(HttpMethod.Put, address), default),
            CallByGrpcAsync,
        ];
        List<string> expected = [];
        foreach (Func<Uri, Task> send in clients)
        {
            string host = NewHost();
            foreach (Place place in Places.Values)
            {
                string own = NewHost();
                await place(() => WorkAsync(own), () => { });
                expected.AddRange(new[] { $"http://{own}", $"http://{host}" }.Except(expected).ToArray());
            }

            // This process has three runtimes, and a scope belongs to one only after its first connection.
            async Task WorkAsync(string own)
            {
                await Ccr.OpenAsync("own");
                await send(new Uri($"http://user:secret@{own}/secret?key=secret"));
                await send(new Uri($"http://{host}/{own}"));
            }
        }

        Assert.Equal(expected.Order(), Destinations.Order());
        Assert.All(Warnings, one => Assert.Equal("http-request", one.GetStructuredStateValue("OutsideTransaction")));
        Assert.DoesNotContain(Warnings, one => one.Message.Contains("secret", StringComparison.Ordinal));

        await Ccr.RunAsync(_ => Task.WhenAll(Enumerable.Range(0, 101).Select(_ => SendAsync(HttpMethod.Post))));
        Assert.Equal(100, Warnings.Count());
    }

    [Fact]
    public async Task A_request_before_the_first_connection_gets_the_warning()
    {
        await StartApiAsync();
        foreach (Place place in Places.Values)
        {
            await place(() => SendAsync(HttpMethod.Post), () => { });
        }

        Assert.Equal(Places.Count, Warnings.Count());
    }

    [Fact]
    public async Task Reads_telemetry_and_requests_that_join_or_leave_on_purpose_get_no_warning()
    {
        await StartApiAsync();
        foreach ((string name, Place place) in Places)
        {
            await place(WorkAsync, () => { });
            Assert.False(Warnings.Any(), name);
        }

        // Listening must not make .NET start a trace, which would send its header to every server.
        Assert.Equal("", await SendAsync(HttpMethod.Post));
        Assert.Empty(Warnings);

        async Task WorkAsync()
        {
            await Ways.All["a service"](NewRow());
            await SendAsync(HttpMethod.Get);
            await SendAsync(HttpMethod.Post, "otlp/v1/traces");
            await SendAsync(HttpMethod.Post, "opentelemetry.proto.collector.logs.v1.LogsService/Export");
            Ccr.AfterCommit(() => SendAsync(HttpMethod.Post));
            using (new TransactionScope(TransactionScopeOption.Suppress, TransactionScopeAsyncFlowOption.Enabled))
            {
                await SendAsync(HttpMethod.Post);
            }

            using (CcrAmbient.EnterNothing())
            {
                await SendAsync(HttpMethod.Post);
            }
        }
    }

    [Fact]
    public async Task A_task_that_has_outlived_a_committed_transaction_gets_no_warning()
    {
        await StartApiAsync();
        foreach ((string name, Place place) in Places)
        {
            TaskCompletionSource committed = new(TaskCreationOptions.RunContinuationsAsynchronously);
            Task late = null!;
            await place(() => Task.FromResult(late = SendLaterAsync(committed.Task)), () => { });
            committed.SetResult();
            await late;
            Assert.False(Warnings.Any(), name);
        }

        async Task SendLaterAsync(Task start)
        {
            await start;
            await SendAsync(HttpMethod.Post);
        }
    }

    private string NewHost() => $"api{Interlocked.Increment(ref _hosts)}.test";

    private async Task<string> SendAsync(HttpMethod method, string path = "")
    {
        using HttpResponseMessage response =
            await _client.SendAsync(new HttpRequestMessage(method, $"http://{NewHost()}/{path}"));
        return await response.EnsureSuccessStatusCode().Content.ReadAsStringAsync();
    }

    /// <summary>The API is no gRPC server, so the call fails after it was sent.</summary>
    private async Task CallByGrpcAsync(Uri address)
    {
        using GrpcChannel channel = GrpcChannel.ForAddress(address, new() { HttpClient = _client });
        await Assert.ThrowsAsync<RpcException>(() => channel.CreateCallInvoker().CallAsync(MethodType.Unary, "work"));
    }

    /// <summary>Starts a server that echoes the trace header. The client connects to it for any host.</summary>
    private async Task StartApiAsync()
    {
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder(["--urls=http://127.0.0.1:0"]);
        builder.Logging.ClearProviders();
        WebApplication api = Keep(builder.Build());
        api.Run(http => http.Response.WriteAsync($"{http.Request.Headers.TraceParent}"));
        await api.StartAsync();
        int port = new Uri(api.Urls.Single()).Port;
        _handler = new SocketsHttpHandler
        {
            UseProxy = false,
            ConnectCallback = async (_, cancel) =>
            {
                Socket socket = new(SocketType.Stream, ProtocolType.Tcp);
                await socket.ConnectAsync(IPAddress.Loopback, port, cancel);
                return new NetworkStream(socket, ownsSocket: true);
            },
        };
        _client = new HttpClient(_handler);
    }
}
