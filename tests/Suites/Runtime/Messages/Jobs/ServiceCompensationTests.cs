using System.Transactions;
using Ccr.Client;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Ccr.Runtime.Tests.Messages.Jobs;

/// <summary>A service's call is compensated by the outcome of its caller's transaction.</summary>
[Trait("Category", "Long")]
public sealed class ServiceCompensationTests(Servers servers, ITestOutputHelper output) : JobsTest(servers, output)
{
    [Fact]
    public async Task A_service_refunds_only_what_its_caller_rolls_back()
    {
        Db orders = await DatabaseAsync("orders"), bills = await DatabaseAsync("bills");
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new() { Args = bills.Settings });
        builder.WebHost.UseKestrelCore().UseUrls("http://127.0.0.1:0");
        builder.Services.AddRoutingCore().AddSingleton<ILoggerFactory>(Seen).AddCcr(ccr => ccr
            .UseLog($"{Folder}/billing").UseName("billing").ServeAs("billing").AddOutbox("bills")
            .AddHandler("shipping", HandleAsync));
        await using WebApplication billing = builder.Build();
        billing.MapPost("/{name}", async (string name, CcrRuntime ccr) =>
        {
            await ccr.Outbox.CallWithCompensationAsync(
                "shipping", Bytes($"refund {name}"), (_, _) => Task.CompletedTask);
            await SendAsync(ccr, $"receipt {name}");
        });
        await billing.StartAsync();
        NodeLayout its = new(CcrOf(billing).NodeFolder);
        IHost shop = await StartReplicaAsync(
            [$"Ccr:Peers:billing-1={NodeLayout.ReadAddress(its.ManagerAddressFile)}", .. orders.Settings],
            ccr => ccr.UseLog($"{Folder}/shop").AddService("billing", billing.Urls.Single()));
        using HttpClient http = shop.Services.GetRequiredService<IHttpClientFactory>().CreateClient();

        foreach (string name in (string[])["sold", "declined"])
        {
            using TransactionScope scope = Scope();
            await InsertAsync(await CcrOf(shop).OpenAsync("orders"), 1);
            (await http.PostAsync($"{billing.Urls.Single()}/{name}", null)).EnsureSuccessStatusCode().Dispose();
            if (name == "sold")
            {
                scope.Complete();
            }
        }

        await IsEmptyAsync(bills);
        Assert.Equal(["receipt sold", "refund declined"], Bodies.Order());
    }
}
