using System.Net;
using Ccr.Client;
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

/// <summary>A gateway removes Ccr's headers, so the depot's handler commits on its own.</summary>
[Trait("Category", "Integration")]
public sealed class OutsideRequestTests(World world, ITestOutputHelper output) : ReplicaServiceTest(world, output)
{
    private static readonly CcrRunOptions RetriesAll = new() { RetriesMax = 2, ShouldRetry = (_, _) => true };

    [Fact]
    public async Task The_caller_does_not_repeat_the_request_however_its_work_ends()
    {
        Uri depot = await StartDepotAsync();
        WebApplication shop = await StartCallerAsync(depot);

        await ChargesOnceAsync(shop, row => ChargeAsync(shop, depot, row));
        await ChargesOnceAsync(shop, async row =>
        {
            await ChargeAsync(shop, depot, row);
            throw new CcrRefusedException(new Refusal(RefusalCode.Deadlock, "A transient error follows."));
        });
    }

    [Fact]
    public async Task A_handler_of_the_client_cannot_repeat_the_request()
    {
        Uri depot = await StartDepotAsync();
        WebApplication shop = await StartCallerAsync(depot, add: builder =>
            builder.Services.AddHttpClient("").AddHttpMessageHandler(() => new SendsTwice()));

        await ChargesOnceAsync(shop, row => ChargeAsync(shop, depot, row));
    }

    [Fact]
    public async Task The_root_of_a_chain_does_not_retry_whatever_the_middle_responds()
    {
        Uri depot = await StartDepotAsync();
        WebApplication middle = await StartAsync(await MiddleSettingsAsync(depot), null, app =>
        {
            app.MapPost("/plain/{row:int}", (int row) => ChargeAsync(app, depot, row));
            app.MapPost("/cancelled/{row:int}", async (int row, CancellationToken cancel) =>
            {
                await ChargeAsync(app, depot, row);
                await Task.Delay(Timeout.Infinite, cancel);
            });
            app.MapPost("/unavailable/{row:int}", async (int row) =>
            {
                await ChargeAsync(app, depot, row);
                return Results.Text("try again", statusCode: (int)HttpStatusCode.ServiceUnavailable);
            });
        });
        WebApplication shop = await StartShopAsync(middle);

        foreach (string path in (string[])["plain", "cancelled", "unavailable"])
        {
            await ChargesOnceAsync(shop, async row =>
            {
                // A caller of 0.4.0 also gets this exception, and goes by its code.
                Uri address = new($"{middle.Urls.First()}/{path}/{row}");
                throw await Assert.ThrowsAsync<CcrRefusedException>(() => ClientOf(shop).PostAsync(address, null));
            });
        }
    }

    [Fact]
    public async Task A_gRPC_call_is_not_repeated()
    {
        Uri depot = await StartDepotAsync();
        GrpcService words = new();
        WebApplication middle = await StartAsync(
            await MiddleSettingsAsync(depot),
            builder =>
            {
                builder.WebHost.ConfigureKestrel(
                    kestrel => kestrel.ConfigureEndpointDefaults(one => one.Protocols = HttpProtocols.Http2));
                builder.Services.AddSingleton(words).AddSingleton<IServiceMethodProvider<GrpcService>>(words);
                builder.Services.AddGrpc().AddCcrInterceptor();
            },
            app => app.MapGrpcService<GrpcService>());
        words.Work = async (row, _) =>
        {
            await ChargeAsync(middle, depot, int.Parse(row, provider: null));
            throw new RpcException(new(StatusCode.Unavailable, "try again"));
        };
        WebApplication shop = await StartShopAsync(middle);
        using GrpcChannel channel = GrpcChannel.ForAddress(middle.Urls.First());
        CallInvoker client = channel.Intercept(new CcrClientInterceptor("middle"));

        await ChargesOnceAsync(shop, row => client.CallAsync(MethodType.Unary, $"{row}"));
    }

    private static async Task ChargeAsync(WebApplication caller, Uri depot, int row) =>
        (await ClientOf(caller).PostAsync(new Uri(depot, $"charge/{row}"), null)).EnsureSuccessStatusCode().Dispose();

    private async Task ChargesOnceAsync(WebApplication shop, Func<int, Task> charge)
    {
        int row = NewRow();
        Exception? error = await Record.ExceptionAsync(() => CcrOf(shop).RunAsync(
            async _ =>
            {
                await InsertAsync(CcrOf(shop), row);
                await charge(row);
            },
            RetriesAll));

        await ExpectAsync(row, 0, 1);
        Assert.Equal(RefusalCode.EffectOutside, Assert.IsType<CcrRefusedException>(error).Refusal.Code);
        Assert.IsNotAssignableFrom<Xunit.Sdk.XunitException>(error.InnerException);
        Assert.Contains("may have taken effect", error.Message);
        Assert.DoesNotContain("RequireResponseHeader", error.Message);
    }

    private async Task<string[]> MiddleSettingsAsync(Uri depot) =>
        [.. SettingsOf("middle", await NewDatabaseAsync()), "--Ccr:ServeAs=middle", $"--Ccr:Services:depot={depot}"];

    private Task<WebApplication> StartShopAsync(WebApplication middle) =>
        StartAsync([.. SettingsOf("shop", Shop), $"--Ccr:Services:middle={middle.Urls.First()}"], null, null);

    private async Task<Uri> StartDepotAsync()
    {
        WebApplication depot = await StartServiceAsync(map: app =>
            app.MapPost("/charge/{row:int}", (int row, CcrRuntime ccr) => ccr.RunAsync(_ => InsertAsync(ccr, row))));
        Gateways gateway = Keep(await Gateways.StartAsync(new Uri(depot.Urls.First())));
        gateway.Handle = attempt =>
        {
            attempt.Headers.Remove(RequestContext.Header);
            attempt.Headers.Remove(ResponseMarks.AttemptHeader);
            return attempt.PassAsync();
        };
        return new Uri(gateway.Addresses[0]);
    }

    private sealed class SendsTwice : DelegatingHandler
    {
        protected override async Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request, CancellationToken cancellationToken)
        {
            (await base.SendAsync(request, cancellationToken)).Dispose();
            return await base.SendAsync(request, cancellationToken);
        }
    }
}
