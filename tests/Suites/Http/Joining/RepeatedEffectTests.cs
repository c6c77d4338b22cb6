using System.Net;
using System.Net.Sockets;
using System.Transactions;
using Ccr.Client;
using Ccr.Protocol.Messages;
using Dapper;
using Grpc.Core;
using Grpc.Net.Client;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;

namespace Ccr.Http.Tests;

/// <summary>Work that has sent a request which a rollback cannot undo does not run again.</summary>
[Trait("Category", "Integration")]
public sealed class RepeatedEffectTests(World world, ITestOutputHelper output) : JoiningTest(world, output)
{
    private static readonly CcrRunOptions RetriesAll = new() { ShouldRetry = (_, _) => true };

    private SocketsHttpHandler _handler = null!;
    private HttpClient _client = null!;
    private int _received, _attempts;

    [Fact]
    public async Task No_client_repeats_a_write_at_the_root_or_in_a_handler()
    {
        await StartApiAsync();
        Uri address = new("http://user:secret@pay.test/secret?key=secret");
        using HttpMessageInvoker invoker = new(_handler, disposeHandler: false);
        Func<Task>[] clients =
        [
            () => _client.PostAsync(address, null),
            () => Task.FromResult(_client.Send(new HttpRequestMessage(HttpMethod.Delete, address))),
            () => invoker.SendAsync(new HttpRequestMessage(HttpMethod.Put, address), default),
        ];
        foreach (Func<Task> send in clients)
        {
            await SendsOnceAsync(Ccr, () => ThenConflictAsync(send));
        }

        foreach (Func<Func<Task>, Task> call in (Func<Func<Task>, Task>[])[PostAsync, CallAsync])
        {
            await SendsOnceAsync(Caller, () => ThenConflictAsync(() => call(clients[0])));
            await SendsOnceAsync(Caller, () => call(() => ThenConflictAsync(clients[0], inDatabase: true)));
            await SendsOnceAsync(
                Caller, () => call(() => Ccr.RunAsync(_ => ThenConflictAsync(clients[0], inDatabase: true))));
        }

        Func<Task> apart = () => ThenConflictAsync(
            () => Ways.InScopeAsync(TransactionScopeOption.RequiresNew, () => Ccr.RunAsync(_ => clients[0]())));
        await SendsOnceAsync(Ccr, apart);
        await SendsOnceAsync(Caller, () => ThenConflictAsync(() => PostAsync(
            () => Ccr.RunAsync(_ => Ways.InScopeAsync(TransactionScopeOption.RequiresNew, clients[0])))));

        _attempts = 0;
        using GrpcChannel channel = GrpcChannel.ForAddress(address, new() { HttpClient = _client });
        await Assert.ThrowsAsync<CcrRefusedException>(() => Ccr.RunAsync(_ => ThenConflictAsync(
            () => Assert.ThrowsAsync<RpcException>(() => channel.CreateCallInvoker().CallAsync(MethodType.Unary)))));
        _attempts = 0;
        await Assert.ThrowsAsync<CcrRolledBackException>(
            () => Ccr.Client.RunAsync([], (_, _) => ThenConflictAsync(clients[0])));
    }

    [Fact]
    public async Task A_write_prevents_no_commit_and_hides_no_permanent_error()
    {
        await StartApiAsync();
        foreach (Place place in Places.Values)
        {
            await place(() => SendAsync(HttpMethod.Post), () => { });
        }

        await Assert.ThrowsAsync<FormatException>(
            () => Places["RunAsync"](() => SendAsync(HttpMethod.Post), () => throw new FormatException()));
        Assert.Equal(Places.Count + 1, _received);

        // Listening must not make .NET start a trace, which would send its header to every server.
        Assert.Equal("", await Ccr.RunAsync(_ => SendAsync(HttpMethod.Post)));
    }

    [Fact]
    public async Task Reads_telemetry_and_declared_requests_are_repeated()
    {
        await StartApiAsync();
        foreach (Func<Func<Task>, Task> place in (Func<Func<Task>, Task>[])[work => work(), PostAsync, CallAsync])
        {
            _attempts = 0;
            await Caller.RunAsync(_ => ThenConflictAsync(() => place(WorkAsync)));
            Assert.Equal(2, _attempts);
        }

        async Task WorkAsync()
        {
            await SendAsync(HttpMethod.Get);
            await SendAsync(HttpMethod.Post, "pay.test/otlp/v1/traces");
            await SendAsync(HttpMethod.Post, "pay.test/opentelemetry.proto.collector.logs.v1.LogsService/Export");
            await SendAsync(HttpMethod.Post, $"{RepeatableHost}:9200");
            foreach (string path in (string[])[
                "token", "tenant/oauth2/v2.0/token", "connect/introspect", "items/_search?n=1", "rates", "rates/eur"])
            {
                await SendAsync(HttpMethod.Post, $"pay.test/{path}");
            }

            await Ways.InScopeAsync(TransactionScopeOption.Suppress, () => SendAsync(HttpMethod.Post));
            using (CcrAmbient.EnterNothing())
            {
                await SendAsync(HttpMethod.Post);
            }
        }
    }

    [Fact]
    public async Task A_payment_beside_the_paths_that_only_ask_stops_the_retry_and_names_its_application()
    {
        await StartApiAsync();
        foreach (string path in (string[])["payments/token", "rates-paid", "rates/../charges", "charges?to=/_search"])
        {
            await SendsOnceAsync(Ccr, () => ThenConflictAsync(() => SendAsync(HttpMethod.Post, $"pay.test/{path}")));
        }

        await SendsOnceAsync(Ccr, () => ThenConflictAsync(() => SendAsync(HttpMethod.Delete, "pay.test/token")));
        await SendsOnceAsync(Caller, () => ThenConflictAsync(() => PostAsync(() => SendAsync(HttpMethod.Post))));
    }

    [Fact]
    public async Task A_consumer_and_its_services_repeat_their_requests()
    {
        await StartApiAsync();
        Func<Task> post = () => SendAsync(HttpMethod.Post);
        foreach (Func<Task> work in (Func<Task>[])[
            () => ThenConflictAsync(post),
            () => PostAsync(() => ThenConflictAsync(post, inDatabase: true)),
            () => CallAsync(() => ThenConflictAsync(post, inDatabase: true))])
        {
            (_attempts, _received) = (0, 0);
            await Caller.RunAsync(_ => work(), new CcrRunOptions { IsOfConsumer = true });
            Assert.Equal(2, _received);
        }

        _attempts = 0;
        CcrRefusedException error = await Assert.ThrowsAsync<CcrRefusedException>(
            () => Places["message"](() => ThenConflictAsync(post), () => { }));
        Assert.Equal(RefusalCode.Deadlock, error.Refusal.Code);
    }

    [Fact]
    public async Task A_caller_that_stops_waiting_gets_no_second_request()
    {
        await StartApiAsync();
        foreach (Func<Func<Task>, Task> call in (Func<Func<Task>, Task>[])[PostAsync, CallAsync])
        {
            // The handler sends its request, and responds only after the rollback.
            await SendsOnceAsync(Caller, () => ThenConflictAsync(() =>
            {
                TaskCompletionSource hasSent = new(TaskCreationOptions.RunContinuationsAsynchronously);
                _ = Record.ExceptionAsync(() => call(async () =>
                {
                    await SendAsync(HttpMethod.Post);
                    hasSent.SetResult();
                    await RolledBackAsync();
                })).AsTask();
                return hasSent.Task;
            }));

            // The handler of the first attempt sends its request only after the rollback.
            (_attempts, _received) = (0, 0);
            TaskCompletionSource<Exception?> late = new(TaskCreationOptions.RunContinuationsAsynchronously);
            await Caller.RunAsync(_ => ThenConflictAsync(async () =>
            {
                if (_attempts > 0)
                {
                    await late.Task;
                    await call(() => SendAsync(HttpMethod.Post));
                    return;
                }

                TaskCompletionSource hasBegun = new(TaskCreationOptions.RunContinuationsAsynchronously);
                await Task.WhenAny(hasBegun.Task, call(async () =>
                {
                    Task rolledBack = RolledBackAsync();
                    hasBegun.SetResult();
                    await rolledBack;
                    late.SetResult(await Record.ExceptionAsync(() => SendAsync(HttpMethod.Post)));
                }));
            }));
            Assert.IsType<TransactionAbortedException>(await late.Task);
            Assert.Equal(1, _received);
        }

        static async Task RolledBackAsync() => await Task.Delay(Timeout.Infinite, CcrAmbient.Branch!.Stopped)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    [Fact]
    public async Task Only_the_task_of_the_attempt_that_commits_sends_its_request()
    {
        await StartApiAsync();
        TaskCompletionSource hasCommitted = new(TaskCreationOptions.RunContinuationsAsynchronously);
        List<Task> tasks = [];

        await Ccr.RunAsync(_ => ThenConflictAsync(() => Task.Run(() => tasks.Add(SendLaterAsync()))));
        hasCommitted.SetResult();

        await Assert.ThrowsAsync<TransactionAbortedException>(() => tasks[0]);
        await tasks[1];
        Assert.Equal(1, _received);

        async Task SendLaterAsync()
        {
            await hasCommitted.Task;
            await SendAsync(HttpMethod.Post);
        }
    }

    private async Task SendsOnceAsync(CcrRuntime root, Func<Task> work)
    {
        (_attempts, _received) = (0, 0);
        CcrRefusedException error =
            await Assert.ThrowsAsync<CcrRefusedException>(() => root.RunAsync(_ => work(), RetriesAll));

        Assert.Equal((1, RefusalCode.EffectOutside, false), (_received, error.Refusal.Code, error.IsTransient));
        Assert.Matches("The application middle has sent a [A-Z]+ request to http://pay.test,", error.Message);
        Assert.Contains("AllowRepeatedRequests(\"pay.test\")", error.Message);
        Assert.DoesNotContain("secret", error.Message);
    }

    private async Task ThenConflictAsync(Func<Task> work, bool inDatabase = false)
    {
        await work();
        if (++_attempts == 1)
        {
            await (inDatabase
                ? (await Ccr.OpenAsync("own")).ExecuteAsync("DO 'BEGIN RAISE serialization_failure; END'")
                : throw new CcrRefusedException(new Refusal(RefusalCode.Deadlock, "A conflict follows.")));
        }
    }

    private async Task<string> SendAsync(HttpMethod method, string address = "pay.test")
    {
        using HttpResponseMessage response =
            await _client.SendAsync(new HttpRequestMessage(method, $"http://{address}"));
        return await response.EnsureSuccessStatusCode().Content.ReadAsStringAsync();
    }

    /// <summary>Starts a server that echoes the trace header. The client connects to it for any host.</summary>
    private async Task StartApiAsync()
    {
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder(["--urls=http://127.0.0.1:0"]);
        builder.Logging.ClearProviders();
        WebApplication api = Keep(builder.Build());
        api.Run(http =>
        {
            Interlocked.Increment(ref _received);
            return http.Response.WriteAsync($"{http.Request.Headers.TraceParent}");
        });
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
