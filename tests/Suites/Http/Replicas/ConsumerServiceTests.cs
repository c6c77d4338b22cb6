using Ccr.Client;
using Ccr.Demo;
using Ccr.Messaging;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;

namespace Ccr.Http.Tests;

/// <summary>The handler of a received message calls a service.</summary>
[Trait("Category", "Long")]
public sealed class ConsumerServiceTests(World world, ITestOutputHelper output) : ReplicaServiceTest(world, output)
{
    [Fact]
    public async Task A_service_that_is_down_is_an_outage_and_its_error_response_is_not()
    {
        WebApplication depot = await StartServiceAsync(KeptPort.Take());
        Uri service = new(depot.Urls.First());
        WebApplication shop =
            await StartCallerAsync(service, add: builder => builder.Services.AddCcr(ccr => ccr.AddInbox("own")));
        InboxRun run = new(CcrOf(shop), "billing", null);

        AttemptResult bad = await CallAsync("missing");
        Assert.Equal((AttemptEnd.Failed, null), (bad.End, bad.Outage));

        await StopAsync(depot);
        AttemptResult good = await CallAsync("add/1");
        Output.WriteLine($"{good}");
        Assert.Equal([new(NeedKind.Service, "depot")], good.Outage?.Down);
        Assert.NotNull(await run.Probe.BeforeAsync([], default));

        await StartServiceAsync(service.Port);
        await Until.TrueAsync(async () => await run.Probe.BeforeAsync([], default) is null, "the outage ends", 60_000);
        Assert.Equal(AttemptResult.Handled, await CallAsync("add/1"));

        Task<AttemptResult> CallAsync(string path) => run.RunAsync(
            path,
            async cancel =>
                (await ClientOf(shop).PostAsync(new Uri(service, path), null, cancel)).EnsureSuccessStatusCode(),
            null, default);
    }
}
