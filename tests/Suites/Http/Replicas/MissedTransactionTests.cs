using System.Net;
using System.Transactions;
using Ccr.Client;
using Ccr.Grpc;
using Ccr.Protocol.Messages;
using Grpc.AspNetCore.Server.Model;
using Grpc.Core;
using Grpc.Core.Interceptors;
using Grpc.Net.Client;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;

namespace Ccr.Http.Tests;

/// <summary>A request that was meant for a transaction, and would commit outside it, is not executed.</summary>
[Trait("Category", "Integration")]
public sealed class MissedTransactionTests(World world, ITestOutputHelper output) : ReplicaServiceTest(world, output)
{
    private int _executed;

    [Fact]
    public async Task A_write_that_would_not_carry_the_transaction_is_not_sent()
    {
        Uri depot = await StartDepotAsync();
        WebApplication shop = await StartCallerAsync(depot);
        using HttpClient own = new();
        using GrpcChannel channel = GrpcChannel.ForAddress(depot);

        await CcrOf(shop).RunAsync(async cancel =>
        {
            Exception error = await Assert.ThrowsAsync<InvalidOperationException>(() => PostAsync(own));
            Assert.Contains("IHttpClientFactory", error.Message);
            error = await Assert.ThrowsAsync<RpcException>(
                () => channel.CreateCallInvoker().CallAsync(MethodType.Unary));
            Assert.Contains("AddCcrInterceptor", error.Message);
        });
        await using (await CcrOf(shop).BeginAsync())
        {
            await Assert.ThrowsAsync<InvalidOperationException>(() => PostAsync(own));
            await Assert.ThrowsAsync<InvalidOperationException>(() => PostAsync(ClientOf(shop)));
            await Assert.ThrowsAsync<InvalidOperationException>(
                () => channel.Intercept(new CcrClientInterceptor("depot")).CallAsync(MethodType.Unary));
        }

        Assert.Equal(0, _executed);

        await PostAsync(own);
        await CcrOf(shop).RunAsync(async cancel =>
        {
            await own.GetStringAsync(depot, cancel);
            await Ways.InScopeAsync(TransactionScopeOption.Suppress, () => PostAsync(own));
        });
        Assert.Equal(3, _executed);

        Task PostAsync(HttpClient client) => client.PostAsync(depot, null);
    }

    [Fact]
    public async Task A_service_rejects_a_write_that_has_lost_its_transaction_on_the_way()
    {
        Uri depot = await StartDepotAsync();
        Gateways gateway = Keep(await Gateways.StartAsync(depot));
        gateway.Handle = attempt =>
        {
            attempt.Headers.Remove(RequestContext.Header);
            return attempt.PassAsync();
        };
        Uri address = new(gateway.Addresses[0]);
        WebApplication shop = await StartCallerAsync(address);
        using HttpClient script = new() { DefaultRequestHeaders = { { "ccr-transaction", "ccr_0123" } } };

        CcrRefusedException error = await Assert.ThrowsAsync<CcrRefusedException>(
            () => CcrOf(shop).RunAsync(cancel => ClientOf(shop).PostAsync(address, null, cancel)));
        using HttpResponseMessage withToken = await script.PostAsync(depot, null);

        Assert.Contains($"has lost the header {RequestContext.Header}", error.Message);
        Assert.Equal((HttpStatusCode.BadGateway, 0), (withToken.StatusCode, _executed));
        await script.GetStringAsync(depot);
        Assert.Equal(1, _executed);
    }

    [Theory]
    [InlineData(true, "has lost the header ccr-action-bin")]
    [InlineData(false, "AddGrpc().AddCcrInterceptor()")]
    public async Task A_service_rejects_a_gRPC_call_that_cannot_join(bool hasInterceptor, string advice)
    {
        GrpcService words = new() { Work = (_, _) => Task.FromResult($"{++_executed}") };
        WebApplication depot = await StartServiceAsync(
            add: builder =>
            {
                builder.WebHost.ConfigureKestrel(kestrel =>
                {
                    kestrel.Listen(IPAddress.Loopback, 0, one => one.Protocols = HttpProtocols.Http1);
                    kestrel.Listen(IPAddress.Loopback, 0, one => one.Protocols = HttpProtocols.Http2);
                });
                builder.Services.AddSingleton(words).AddSingleton<IServiceMethodProvider<GrpcService>>(words);
                _ = hasInterceptor ? builder.Services.AddGrpc().AddCcrInterceptor() : builder.Services.AddGrpc();
            },
            map: app => app.MapGrpcService<GrpcService>());
        WebApplication shop = await StartCallerAsync(new Uri(depot.Urls.First()));
        using GrpcChannel channel = GrpcChannel.ForAddress(
            depot.Urls.Last(), new() { HttpHandler = hasInterceptor ? new DropsContext() : null });

        CcrRefusedException error = await Assert.ThrowsAsync<CcrRefusedException>(() => CcrOf(shop).RunAsync(
            _ => channel.Intercept(new CcrClientInterceptor("depot")).CallAsync(MethodType.Unary)));

        Assert.Contains(advice, error.Message);
        Assert.Equal(0, _executed);
        Assert.Equal("1", (await channel.CreateCallInvoker().CallAsync(MethodType.Unary)).Words);
    }

    private async Task<Uri> StartDepotAsync() =>
        new((await StartServiceAsync(map: app => app.Map("/{*path}", () => ++_executed))).Urls.First());

    private sealed class DropsContext() : DelegatingHandler(new SocketsHttpHandler { ActivityHeadersPropagator = null })
    {
        protected override Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request, CancellationToken cancellationToken)
        {
            request.Headers.Remove(ServiceRequest.GrpcHeader);
            return base.SendAsync(request, cancellationToken);
        }
    }
}
