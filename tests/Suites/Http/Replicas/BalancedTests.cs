using System.Net;
using System.Security.Cryptography;
using System.Transactions;
using Ccr.Client;
using Ccr.Databases.Testing;
using Ccr.Grpc;
using Ccr.Protocol.Messages;
using Grpc.AspNetCore.Server.Model;
using Grpc.Core;
using Grpc.Core.Interceptors;
using Grpc.Net.Client;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;

namespace Ccr.Http.Tests;

/// <summary>A service's replicas behind a load balancer, without sticky sessions.</summary>
[Trait("Category", "Integration")]
public sealed class BalancedTests(World world, ITestOutputHelper output) : ReplicaServiceTest(world, output)
{
    [Fact]
    public async Task All_requests_of_a_transaction_reach_one_branch_and_all_replicas_get_work()
    {
        LoadBalancer nginx = Keep(await LoadBalancer.StartAsync(2));
        WebApplication[] replicas = await Task.WhenAll(nginx.Ports.Select(port => StartServiceAsync(port)));
        WebApplication caller = await StartCallerAsync(nginx.Address);
        HashSet<string> used = [];

        await Until.TrueAsync(
            async () =>
            {
                used.Add(Assert.Single((await SellAsync(caller, nginx.Address, requests: 4)).Distinct()));
                return used.Count == replicas.Length;
            },
            "each replica has had a branch", 90_000);
    }

    [Fact]
    public async Task A_repeated_request_is_executed_once_whichever_replicas_get_it()
    {
        WebApplication[] replicas = await Task.WhenAll(StartServiceAsync(), StartServiceAsync());
        Gateways gateway = Keep(await Gateways.StartAsync(AddressOf(replicas[0])));
        gateway.Handle = async attempt =>
        {
            (await attempt.ForwardAsync(AddressOf(replicas[1]))).Dispose();
            await attempt.PassAsync();
        };
        Uri address = new(gateway.Addresses[0]);
        WebApplication caller = await StartCallerAsync(address);
        await SellAsync(caller, address);

        // A gateway's own response still rolls back.
        gateway.Handle = attempt => attempt.ReplaceAsync(200);
        int row = NewRow();
        await Assert.ThrowsAsync<TransactionAbortedException>(async () =>
        {
            using TransactionScope scope = new(TransactionScopeAsyncFlowOption.Enabled);
            await InsertAsync(CcrOf(caller), row);
            await Record.ExceptionAsync(() => AddAsync(caller, address, row));
            scope.Complete();
        });
        await ExpectAsync(row, 0, 0);
    }

    [Fact]
    public async Task A_forwarded_request_looks_as_it_did_at_the_first_replica()
    {
        static void Map(WebApplication app) => app.MapPut("/echo/{**rest}", async (HttpContext http) =>
        {
            HttpRequest request = http.Request;
            http.Response.StatusCode = StatusCodes.Status202Accepted;
            http.Response.Headers.SetCookie = (string[])["a=1", "b=2"];
            http.Response.Headers["seen"] = Uri.EscapeDataString(
                $"{request.Scheme} {request.Host} {http.Connection.LocalPort} {request.Path.Value} "
                + $"{request.Query["q"]} {request.ContentType} {request.Headers["mine"]} "
                + $"{request.Headers.ContainsKey("ccr-forwarded")}");
            await http.Response.Body.WriteAsync(await SHA256.HashDataAsync(request.Body));
            await http.Response.Body.WriteAsync(new byte[300_000]);
        });
        WebApplication[] replicas = await Task.WhenAll(StartServiceAsync(map: Map), StartServiceAsync(map: Map));
        WebApplication caller = await StartCallerAsync(
            AddressOf(replicas[0]), add: builder => builder.Services.AddHttpClient("any").AddCcrActions("depot"));
        HttpClient client = caller.Services.GetRequiredService<IHttpClientFactory>().CreateClient("any");
        byte[] body = RandomNumberGenerator.GetBytes(3_000_000);

        await CommitAsync(caller, async row =>
        {
            foreach (Uri address in replicas.Select(AddressOf)) // one of them forwards
            {
                using HttpRequestMessage request = new(HttpMethod.Put, new Uri(address, "echo/a%20b%2Fc?q=%C3%A4+1"));
                request.Content = new ByteArrayContent(body) { Headers = { ContentType = new("image/png") } };
                request.Headers.Add("mine", "x, y");
                using HttpResponseMessage response = await client.SendAsync(request);

                Assert.Equal(HttpStatusCode.Accepted, response.EnsureSuccessStatusCode().StatusCode);
                Assert.Equal(["a=1", "b=2"], response.Headers.GetValues("Set-Cookie"));
                Assert.Equal(
                    $"http {address.Authority} {address.Port} /echo/a b%2Fc ä 1 image/png x, y False",
                    Uri.UnescapeDataString(response.Headers.GetValues("seen").Single()));
                byte[] echoed = await response.Content.ReadAsByteArrayAsync();
                Assert.Equal([.. SHA256.HashData(body), .. new byte[300_000]], echoed);
            }

            return row;
        });
    }

    [Fact]
    public async Task Grpc_calls_of_all_kinds_reach_the_branch()
    {
        LoadBalancer nginx = Keep(await LoadBalancer.StartAsync(2, isGrpc: true));
        await Task.WhenAll(nginx.Ports.Select(StartGrpcServiceAsync));
        WebApplication caller = await StartCallerAsync(nginx.Address);
        using GrpcChannel channel = GrpcChannel.ForAddress(nginx.Address);
        CallInvoker client = channel.Intercept(new CcrClientInterceptor("depot"));

        (int row, HashSet<string> replicas) = await CommitAsync(caller, async row =>
        {
            HashSet<string> ports = [];
            foreach (MethodType kind in Enum.GetValues<MethodType>().SelectMany(kind => (MethodType[])[kind, kind]))
            {
                ports.UnionWith((await client.CallAsync(kind, $"{row} {row}")).Words.Split(' '));
            }

            for (int turn = 0; turn < nginx.Ports.Count; turn++)
            {
                using var both = client.AsyncDuplexStreamingCall(
                    GrpcService.Method(MethodType.DuplexStreaming), null, default);
                await both.RequestStream.WriteAsync($"{row}");
                Assert.True(await both.ResponseStream.MoveNext()); // before the request has ended
                await both.RequestStream.CompleteAsync();
                Assert.False(await both.ResponseStream.MoveNext());
            }

            for (int turn = 0; turn < nginx.Ports.Count; turn++)
            {
                RpcException end =
                    await Assert.ThrowsAsync<RpcException>(() => client.CallAsync(MethodType.Unary, "x"));
                Assert.Equal((StatusCode.NotFound, "no row"), (end.StatusCode, end.Status.Detail));
            }

            return ports;
        });

        Assert.Single(replicas);
        await ExpectAsync(row, 1, 18);
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task A_service_that_is_down_is_a_transient_error_that_names_its_address()
    {
        LoadBalancer nginx = Keep(await LoadBalancer.StartAsync(2));
        WebApplication caller = await StartCallerAsync(nginx.Address);
        await RejectedAsync(caller, nginx.Address, $"POST {nginx.Address}ccr-discovery was answered with 502");

        await StartServiceAsync(nginx.Ports[1]);
        await SellAsync(caller, nginx.Address);
    }

    [Fact]
    public async Task Only_the_store_says_where_a_request_is_forwarded_and_the_port_needs_its_key()
    {
        WebApplication service = await StartServiceAsync();
        WebApplication caller = await StartCallerAsync(AddressOf(service));
        using HttpClient plain = new();
        await SellAsync(caller, AddressOf(service));
        await using AtomicAction action = await CcrOf(caller).BeginAsync();
        RequestContext context = await action.RequestContextAsync("depot");

        RequestContext unknown = context with
        {
            Branch = new(Protocol.Names.AeTitle.Of(Protocol.Names.NodeName.Parse("depot-r77")), context.Branch.Suffix),
        };
        using HttpRequestMessage request = new(HttpMethod.Post, new Uri(AddressOf(service), "add/0"));
        request.Headers.Add(RequestContext.Header, unknown.ToText());
        Assert.True((await plain.SendAsync(request)).Headers.Contains(CcrActionMiddleware.RefusedHeader));

        string state = await AskAsync(Depot, "SELECT state FROM ccr.slots WHERE status = 'taken' ORDER BY beat DESC");
        string address = Uri.UnescapeDataString(state.Split(' ')[0]["address=".Length..]);
        string port = System.Text.Encoding.UTF8.GetString(Convert.FromBase64String(address)).Split(' ')[4];
        using HttpRequestMessage direct = new(HttpMethod.Post, $"http://{port}/")
        {
            Version = HttpVersion.Version20,
            VersionPolicy = HttpVersionPolicy.RequestVersionExact,
        };
        direct.Headers.Add("ccr-forwarded", "1 wrong http host  %2Fadd%2F0       async");
        Assert.Equal(HttpStatusCode.MisdirectedRequest, (await plain.SendAsync(direct)).StatusCode);
        await action.RollbackAsync();
        await ExpectAsync(0, 0, 0);
    }

    private static Uri AddressOf(WebApplication app) => new(app.Urls.First());

    private Task<WebApplication> StartGrpcServiceAsync(int port)
    {
        GrpcService words = new()
        {
            Work = async (word, call) =>
            {
                int row = int.TryParse(word, out int number)
                    ? number
                    : throw new RpcException(new(StatusCode.NotFound, "no row"));
                await InsertAsync(call.GetHttpContext().RequestServices.GetRequiredService<CcrRuntime>(), row);
                return $"{port}";
            },
        };
        return StartServiceAsync(port, map: app => app.MapGrpcService<GrpcService>(), add: builder =>
        {
            builder.WebHost.ConfigureKestrel(k => k.ConfigureEndpointDefaults(e => e.Protocols = HttpProtocols.Http2));
            builder.Services.AddSingleton(words).AddSingleton<IServiceMethodProvider<GrpcService>>(words);
            builder.Services.AddGrpc().AddCcrInterceptor();
        });
    }
}
