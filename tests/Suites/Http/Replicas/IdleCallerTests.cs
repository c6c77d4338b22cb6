using Ccr.Demo;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;

namespace Ccr.Http.Tests;

/// <summary>A discovery request would wake a service that is scaled by its traffic.</summary>
public sealed class IdleCallerTests(World world, ITestOutputHelper output) : ReplicaServiceTest(world, output)
{
    private int _requests;

    [Fact]
    [Trait("Category", "Long")]
    public async Task A_service_that_is_scaled_to_zero_is_searched_only_for_a_transaction()
    {
        int port = KeptPort.Take();
        Uri address = new($"http://127.0.0.1:{port}");
        WebApplication service = await StartServiceAsync(port);
        WebApplication caller = await StartCallerAsync(
            address,
            add: builder => builder.Services.AddHttpClient("ccr-discovery")
                .AddHttpMessageHandler(() => new Counter(() => Interlocked.Increment(ref _requests))));
        await SellAsync(caller, address);
        int found = Volatile.Read(ref _requests);

        await StopAsync(service);
        await Task.Delay(TimeSpan.FromSeconds(3));

        Assert.InRange(Volatile.Read(ref _requests), 1, found);
        await StartServiceAsync(port);
        await SellAsync(caller, address);
    }

    private sealed class Counter(Action count) : DelegatingHandler
    {
        protected override Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request, CancellationToken cancellationToken)
        {
            count();
            return base.SendAsync(request, cancellationToken);
        }
    }
}
