using System.Collections.Concurrent;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Ccr.Load.Tests;

/// <summary>The second database belongs to a service.</summary>
[Trait("Servers", "MariaDB")]
[Trait("Category", "Integration")]
public sealed class ServiceTests(LoadServers servers) : LoadTest(servers)
{
    private const int Conflicting = 500;

    [Fact]
    public async Task A_conflict_in_the_service_is_retried_and_a_burst_of_scopes_commits()
    {
        await CreateAsync();
        await using WebApplication service = await ServeAsync();
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new() { Args = Banks[0].Settings });
        builder.Services.AddHttpClient().AddCcr(ccr => ccr.UseName("shop").AddService("depot", service.Urls.Single()));
        using IHost shop = builder.Build();
        await shop.StartAsync();
        Ccr = shop.Services.GetRequiredService<CcrRuntime>();
        using HttpClient http = shop.Services.GetRequiredService<IHttpClientFactory>().CreateClient();

        await AllAsync(5, n => Ccr.RunAsync(_ => OrderAsync(Conflicting + n)));
        await AllAsync(200, n => ScopeAsync(() => OrderAsync(n)));

        await AssertTotalsAsync(205);

        async Task OrderAsync(int row)
        {
            await AddAsync("orders", row);
            using HttpResponseMessage response = await http.PostAsync($"{service.Urls.Single()}/add/{row}", null);
            response.EnsureSuccessStatusCode();
        }
    }

    [Theory]
    [InlineData("pp")]
    [InlineData("pm")]
    public async Task A_lost_connection_in_the_service_is_retried_and_a_late_task_cannot_call_it(string kinds)
    {
        await CreateAsync(kinds);
        await using WebApplication service = await ServeAsync();
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new() { Args = Banks[0].Settings });
        builder.Services.AddHttpClient().AddCcr(ccr => ccr.UseName("shop").AddService("depot", service.Urls.Single()));
        using IHost shop = builder.Build();
        await shop.StartAsync();
        Ccr = shop.Services.GetRequiredService<CcrRuntime>();
        using HttpClient http = shop.Services.GetRequiredService<IHttpClientFactory>().CreateClient();
        TaskCompletionSource done = Signal();
        List<Task> late = [];

        await Ccr.RunAsync(async _ =>
        {
            late.Add(done.Task.ContinueWith(_ => PostAsync("alone"), TaskScheduler.Default).Unwrap());
            await AddAsync("orders", 1);
            await PostAsync(late.Count == 1 ? "lose" : "add/1");
        });
        done.SetResult();

        await Assert.ThrowsAsync<System.Transactions.TransactionAbortedException>(() => late[0]);
        await late[1];
        await AssertTotalsAsync(1);

        async Task PostAsync(string path) =>
            (await http.PostAsync(new Uri($"{service.Urls.Single()}/{path}"), null)).EnsureSuccessStatusCode();
    }

    private async Task<WebApplication> ServeAsync()
    {
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new() { Args = Banks[1].Settings });
        builder.WebHost.UseKestrelCore().UseUrls("http://127.0.0.1:0");
        builder.Services.AddRoutingCore().AddCcr(ccr => ccr.UseName("depot").ServeAs("depot"));
        WebApplication service = builder.Build();
        ConcurrentDictionary<int, bool> failed = [];
        service.MapPost("/add/{row}", async (int row, CcrRuntime ccr) => await (await ccr.OpenAsync("stock"))
            .ExecuteAsync(row > Conflicting && failed.TryAdd(row, true)
                ? "DO $$ BEGIN RAISE SQLSTATE '40001'; END $$"
                : $"UPDATE accounts SET balance = balance + 1 WHERE id = {row}"));
        service.MapPost("/alone", () => "");
        service.MapPost("/lose", async (CcrRuntime ccr) => await (await ccr.OpenAsync("stock")).ExecuteAsync(
            Banks[1].IsMySql ? "KILL CONNECTION_ID()" : "SELECT pg_terminate_backend(pg_backend_pid())"));
        await service.StartAsync();
        return service;
    }
}
