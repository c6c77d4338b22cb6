using System.Transactions;
using Ccr.Client;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Ccr.Runtime.Tests;

/// <summary>Transactions with databases that a sweep cannot scan: those of services and of tenants.</summary>
[Trait("Category", "Long")]
public sealed class ServiceMessageTests(Servers servers, ITestOutputHelper output) : MessagesTest(servers, output)
{
    private readonly Broker _bills = new();

    [Fact]
    public async Task The_message_of_a_caller_waits_until_its_service_has_committed()
    {
        Db orders = await DatabaseAsync("orders"), bills = await DatabaseAsync("bills");
        await using WebApplication billing = await ServeAsync(bills);
        NodeLayout its = new(CcrOf(billing).NodeFolder);
        IHost shop = await StartReplicaAsync(
            [$"Ccr:Peers:billing-1={NodeLayout.ReadAddress(its.ManagerAddressFile)}", .. orders.Settings],
            ccr => ccr.UseLog($"{Folder}/shop").AddService("billing", billing.Urls.Single())
                .AddOutbox("orders", Broker));
        using HttpClient http = shop.Services.GetRequiredService<IHttpClientFactory>().CreateClient();
        await SellAsync(completes: false);

        Task held = bills.Gate.SwallowAsync(bills.SecondPhase);
        Task sale = Task.Run(() => SellAsync(completes: true));
        await held;
        await HasRowsAsync(orders, "outbox", 1);
        Assert.Empty(await SweepAsync(orders));

        bills.Gate.Shut();
        bills.Gate.Open();
        await sale;
        await Broker.HasAsync("sold");
        await HasRowsAsync(bills, "outbox", 0);
        await AssertEndedAsync(1, isThere: true, bills);
        await Until.TrueAsync(() => !_bills.Messages.IsEmpty, "the service's message arrives");
        Assert.Equal(["billed"], _bills.Bodies);

        async Task SellAsync(bool completes)
        {
            using TransactionScope scope = Scope();
            await SendAsync(CcrOf(shop), "sold");
            using HttpResponseMessage answer = await http.PostAsync($"{billing.Urls.Single()}/bill", null);
            answer.EnsureSuccessStatusCode();
            if (completes)
            {
                scope.Complete();
            }
        }
    }

    /// <summary>Neither replica can ask the other's manager whether a transaction is finished.</summary>
    [Fact]
    public async Task Replicas_with_tenants_drain_a_backlog_in_which_they_alternate()
    {
        Db orders = await DatabaseAsync("orders"), north = await DatabaseAsync("north");
        Broker.IsDown = true;
        CcrRuntime[] replicas = [await StartWithTenantsAsync(), await StartWithTenantsAsync()];
        for (int i = 0; i < 200; i++)
        {
            using TransactionScope scope = Scope();
            await SendAsync(replicas[i % 2], $"{i}", "k");
            await InsertAsync(await replicas[i % 2].OpenAsync("north"), i);
            scope.Complete();
        }

        Broker.IsDown = false;

        await HasRowsAsync(orders, "outbox", 0);
        Assert.Equal(Enumerable.Range(0, 200).Select(i => $"{i}"), Broker.Bodies);

        async Task<CcrRuntime> StartWithTenantsAsync() => CcrOf(await StartReplicaAsync(
            DefaultsOf(orders),
            ccr => ccr.AddOutbox("orders", Broker)
                .AddPostgreSqlTenants((_, _) => Task.FromResult<string?>(north.Text))));
    }

    private async Task<WebApplication> ServeAsync(Db bills)
    {
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new() { Args = bills.Settings });
        builder.WebHost.UseKestrelCore().UseUrls("http://127.0.0.1:0");
        builder.Services.AddRoutingCore().AddSingleton<ILoggerFactory>(Seen).AddCcr(
            ccr => ccr.UseLog($"{Folder}/billing").UseName("billing").ServeAs("billing").AddOutbox("bills", _bills));
        WebApplication app = builder.Build();
        app.MapPost("/bill", async (CcrRuntime ccr) =>
        {
            await InsertAsync(await ccr.OpenAsync("bills"), 1);
            await SendAsync(ccr, "billed");
        });
        await app.StartAsync();
        return app;
    }
}
