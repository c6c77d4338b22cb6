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
        await service.StartAsync();
        return service;
    }
}
