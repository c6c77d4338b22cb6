using System.Net;
using Ccr.Client;
using Ccr.Grpc;
using Grpc.Core;
using Grpc.Core.Interceptors;
using Grpc.Net.Client;

namespace Ccr.Http.Tests;

/// <content>Statuses that a gateway makes up.</content>
public sealed partial class GrpcTests
{
    [Theory]
    [InlineData(HttpStatusCode.Unauthorized, StatusCode.Unauthenticated)]
    [InlineData(HttpStatusCode.Forbidden, StatusCode.PermissionDenied)]
    [InlineData(HttpStatusCode.OK, StatusCode.NotFound)]
    public async Task A_status_of_a_gateway_rolls_back(HttpStatusCode http, StatusCode status)
    {
        using ReplacingGateway gateway = new(http, status);
        RpcException told = await Assert.ThrowsAsync<RpcException>(
            () => CallAsync(MethodType.Unary, by: _stock.Client(new GrpcChannelOptions { HttpHandler = gateway })));
        Assert.Equal(status, told.StatusCode);
        Assert.True(CcrRetry.IsPassing(await RollsBackAsync($"{status}")));
    }

    [Theory]
    [InlineData(MethodType.Unary, false)]
    [InlineData(MethodType.ServerStreaming, false)]
    [InlineData(MethodType.Unary, true)]
    public async Task After_a_401_of_the_service_the_caller_decides_unless_an_attempt_has_worked(
        MethodType kind, bool worksFirst)
    {
        _stock.Denies = () => !worksFirst || _atWork.Task.IsCompleted;
        using ForgetfulGateway gateway = new(answersLost: 1);
        RpcException told =
            await Assert.ThrowsAsync<RpcException>(() => CallAsync(kind, by: _stock.Client(gateway.Retrying)));
        Assert.Equal(StatusCode.Unauthenticated, told.StatusCode);
        await (worksFirst ? RollsBackAsync("Unauthenticated") : CommitsAsync(stock: 0));
    }

    [Fact]
    public async Task A_refusal_by_another_service_rolls_back()
    {
        await using GrpcService other = await GrpcService.StartAsync(world.Osaka, world.NewName("osaka"));
        CallInvoker misdirected = other.Plain().Intercept(new CcrClientInterceptor(_stock.Name));
        await Assert.ThrowsAsync<CcrRefusedException>(() => CallAsync(MethodType.Unary, by: misdirected));
        await RollsBackAsync(other.Name);
    }

    private sealed class ReplacingGateway(HttpStatusCode http, StatusCode status)
        : DelegatingHandler(new SocketsHttpHandler())
    {
        protected override async Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request, CancellationToken cancellationToken)
        {
            using HttpResponseMessage real = await base.SendAsync(request, cancellationToken);
            await real.Content.CopyToAsync(Stream.Null, cancellationToken);
            HttpResponseMessage own = new(http) { Version = HttpVersion.Version20 };
            if (http == HttpStatusCode.OK)
            {
                own.Headers.Add("grpc-status", $"{(int)status}");
            }

            return own;
        }
    }
}
