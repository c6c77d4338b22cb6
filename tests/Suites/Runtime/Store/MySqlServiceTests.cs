using System.Data.Common;
using System.Net.Sockets;
using System.Transactions;
using Ccr.Client;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Ccr.Runtime.Tests;

/// <summary>A caller and the replicas of a service keep their logs in MariaDB or MySQL.</summary>
[Trait("Category", "Long")]
[Trait("Servers", "All")]
public sealed class MySqlServiceTests(Servers servers, ITestOutputHelper output) : ReplicaTest(servers, output)
{
    private string _address = "";
    private int _row;

    [Fact]
    public async Task Requests_to_two_replicas_reach_one_branch_also_after_one_was_replaced()
    {
        Db orders = await DatabaseAsync("orders", isMariaDb: true), stock = await DatabaseAsync("stock", true);
        await using WebApplication first = await ServeAsync(stock), second = await ServeAsync(stock);
        using IHost shop = HostOf(
            services => services.ConfigureHttpClientDefaults(
                http => http.ConfigurePrimaryHttpMessageHandler(() => new Balancer())).AddCcr(_ => { }),
            [.. SettingsOf(orders), $"Ccr:Services:depot={_address = first.Urls.Single()}"]);
        await shop.StartAsync();

        await AssertEndedAsync(await SellAsync(shop, first, second), isThere: true, orders, stock);
        await AssertEndedAsync(await SellAsync(shop, second, first), isThere: true, orders, stock);
        await second.StopAsync();
        await using WebApplication third = await ServeAsync(stock);
        await AssertEndedAsync(await SellAsync(shop, third, first), isThere: true, orders, stock);

        await Task.WhenAll(shop.StopAsync(), first.StopAsync(), third.StopAsync());
    }

    /// <summary>Inserts through one replica, and reads the uncommitted row through another. Returns the row.</summary>
    private async Task<int> SellAsync(IHost shop, WebApplication writer, WebApplication reader)
    {
        await Until.TrueAsync(
            async () =>
            {
                try
                {
                    using TransactionScope scope = Scope();
                    await InsertAsync(await CcrOf(shop).OpenAsync("orders"), ++_row);
                    await SendAsync(shop, writer, $"add/{_row}");
                    Assert.Equal("1", await SendAsync(shop, reader, $"count/{_row}"));
                    scope.Complete();
                }
                catch (Exception e)
                    when (e is CcrException or TransactionException or HttpRequestException or DbException
                        or SocketException)
                {
                    Output.WriteLine($"retry after {e.Message}");
                    return false;
                }

                return true;
            },
            "a transaction commits", 90_000);
        return _row;
    }

    private async Task<string> SendAsync(IHost shop, WebApplication replica, string path)
    {
        using HttpClient http = shop.Services.GetRequiredService<IHttpClientFactory>().CreateClient();
        http.DefaultRequestHeaders.Add(Balancer.Header, replica.Urls.Single());
        using HttpResponseMessage response = await http.PostAsync($"{_address}/{path}", null);
        return await response.EnsureSuccessStatusCode().Content.ReadAsStringAsync();
    }

    private async Task<WebApplication> ServeAsync(Db stock)
    {
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new()
        {
            Args = ["Ccr:Application=depot", "Ccr:ServeAs=depot", "Ccr:LogDatabase=stock", .. stock.Settings],
        });
        builder.WebHost.UseKestrelCore().UseUrls("http://127.0.0.1:0");
        builder.Services.AddRoutingCore().AddSingleton<ILoggerFactory>(Seen).AddCcr();
        WebApplication app = builder.Build();
        app.MapPost("/add/{row}", async (int row, CcrRuntime ccr) =>
            await InsertAsync(await ccr.OpenAsync("stock"), row));
        app.MapPost("/count/{row}", async (int row, CcrRuntime ccr) =>
        {
            await using DbCommand count = (await ccr.OpenAsync("stock")).CreateCommand();
            count.CommandText = $"SELECT count(*) FROM t WHERE id = {row}";
            return $"{await count.ExecuteScalarAsync()}";
        });
        await app.StartAsync();
        return app;
    }

    /// <summary>Sends a request to the replica that the test has chosen.</summary>
    private sealed class Balancer() : DelegatingHandler(new SocketsHttpHandler())
    {
        public const string Header = "Test-Replica";

        protected override Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request, CancellationToken cancellationToken)
        {
            if (request.Headers.TryGetValues(Header, out IEnumerable<string>? replica))
            {
                request.RequestUri = new Uri(new Uri(replica.Single()), request.RequestUri!.PathAndQuery);
            }

            return base.SendAsync(request, cancellationToken);
        }
    }
}
