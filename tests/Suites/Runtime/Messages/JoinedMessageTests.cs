using System.Collections.Concurrent;
using System.Transactions;
using Ccr.Client;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Ccr.Runtime.Tests;

/// <summary>The messages and callbacks of a service wait for databases that only its callers know.</summary>
[Trait("Category", "Long")]
public sealed class JoinedMessageTests(Servers servers, ITestOutputHelper output) : MessagesTest(servers, output)
{
    private readonly ConcurrentQueue<string> _calledBack = [];

    /// <summary>The ledger has no link with the shop. After a restart it does not know who called it either.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task They_wait_for_a_database_of_the_first_caller(bool restarts)
    {
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock");
        Db bills = await DatabaseAsync("bills"), entries = await DatabaseAsync("entries");
        await using WebApplication ledger = await ServeAsync("ledger", entries, Broker);
        await using WebApplication billing = await ServeAsync("billing", bills, new Broker(), ledger);
        IHost shop = await StartCallerAsync(billing, orders, stock);

        Task held = stock.Gate.SwallowAsync(stock.SecondPhase);
        Task sale = Task.Run(() => SellAsync(shop, billing, stock));
        await held;
        await Until.TrueAsync(() => entries.HasAsync(1), "the ledger has committed", 60_000);
        await (restarts ? ledger.StopAsync() : Task.CompletedTask);
        await using WebApplication? next = restarts ? await ServeAsync("ledger", entries, Broker) : null;
        Assert.Empty(await SweepAsync(entries));
        Assert.Empty(_calledBack);

        stock.Gate.Shut();
        stock.Gate.Open();
        await Broker.HasAsync("ledger");
        Assert.True(await stock.HasAsync(1));
        await Until.TrueAsync(() => _calledBack.Count == (restarts ? 1 : 2), "the callbacks have run", 60_000);
        await sale;
    }

    [Fact]
    public async Task A_caller_may_exit_while_the_broker_of_its_service_is_down()
    {
        Db orders = await DatabaseAsync("orders"), bills = await DatabaseAsync("bills");
        await using WebApplication billing = await ServeAsync("billing", bills, Broker);
        Broker.IsDown = true;
        await CommitAsync(CcrOf(billing), "earlier");
        IHost shop = await StartCallerAsync(billing, orders);

        await SellAsync(shop, billing, orders);
        await StopReplicasAsync();

        await HasRowsAsync(bills, "outbox", 1, "action = '' AND body = 'billing'");
        Broker.IsDown = false;
        await Broker.HasAsync("billing");
    }

    /// <summary>The rows are those of a service that was killed before it had its callers' answers.</summary>
    [Fact]
    public async Task For_a_caller_that_is_gone_another_replica_answers_or_else_an_operator()
    {
        Db orders = await DatabaseAsync("orders"), bills = await DatabaseAsync("bills");
        await using WebApplication billing = await ServeAsync("billing", bills, Broker);
        IHost stays = await StartCallerAsync(billing, orders), leaves = await StartCallerAsync(billing, orders);
        await SellAsync(stays, billing, orders);
        await HasRowsAsync(bills, "outbox", 0);
        AtomicAction ended = await CcrOf(leaves).Client.BeginAsync();
        await ended.CommitAsync();
        await leaves.StopAsync();

        await LeaveAsync("scaled down", $"{ended.Id}");
        await LeaveAsync("retired", "kiosk-r1:1.7");

        await Broker.HasAsync("scaled down");
        await ProblemAsync(CcrOf(billing), ProblemKinds.OutboxBacklog, "The caller kiosk-r1 has not confirmed");
        await HasRowsAsync(bills, "outbox", 1);
        Assert.Equal(1, (int)(await CcrctlAsync(0, bills, "resend", "--unconfirmed"))!["count"]!);
        await Broker.HasAsync("retired");

        Task LeaveAsync(string body, string action) => CcrOf(billing).RunAsync(async cancel =>
        {
            string id = await SendAsync(CcrOf(billing), body, key: body);
            await ExecuteAsync(
                await CcrOf(billing).OpenAsync("bills", cancel),
                $"UPDATE ccr.outbox SET action = 'joined {action} in billing-r9 1 1 log', "
                + $"created_at = '2020-01-01' WHERE id = '{id}'");
        });
    }

    private static async Task SellAsync(IHost shop, WebApplication billing, Db database)
    {
        using TransactionScope scope = Scope();
        await InsertAsync(await CcrOf(shop).OpenAsync(database.Name), 1);
        await CallAsync(shop, billing);
        scope.Complete();
    }

    private static async Task CallAsync(IHost caller, WebApplication service)
    {
        using HttpClient http = caller.Services.GetRequiredService<IHttpClientFactory>().CreateClient();
        using HttpResponseMessage answer = await http.PostAsync($"{service.Urls.Single()}/work", null);
        answer.EnsureSuccessStatusCode();
    }

    private Task<IHost> StartCallerAsync(WebApplication billing, params Db[] databases) =>
        StartReplicaAsync(SettingsOf(databases), ccr => ccr.AddService("billing", billing.Urls.Single()));

    private async Task<WebApplication> ServeAsync(string name, Db database, Broker broker, WebApplication? next = null)
    {
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new() { Args = database.Settings });
        builder.WebHost.UseKestrelCore().UseUrls("http://127.0.0.1:0");
        builder.Services.AddRoutingCore().AddSingleton<ILoggerFactory>(Seen).AddCcr(
            ccr => (next is null ? ccr : ccr.AddService("ledger", next.Urls.Single()))
                .UseName(name).ServeAs(name).AddOutbox(database.Name, broker));
        WebApplication app = builder.Build();
        app.MapPost("/work", async (CcrRuntime ccr) =>
        {
            await InsertAsync(await ccr.OpenAsync(database.Name), 1);
            await SendAsync(ccr, name);
            ccr.AfterCommit(() => _calledBack.Enqueue(name));
            await (next is null ? Task.CompletedTask : CallAsync(app, next));
        });
        await app.StartAsync();
        return app;
    }
}
