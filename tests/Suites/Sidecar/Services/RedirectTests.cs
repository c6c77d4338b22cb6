using Microsoft.AspNetCore.Http;

namespace Ccr.Sidecar.Tests.Services;

/// <summary>A program's client follows redirects by itself, and keeps its token.</summary>
[Trait("Category", "Integration")]
public sealed class RedirectTests(Chain chain, ITestOutputHelper output) : ChainTest(chain, output)
{
    private static readonly HttpClient Following = new(new SocketsHttpHandler { UseProxy = false });

    [Theory]
    [InlineData(307, "/new/charge")]
    [InlineData(308, "SELF/new/charge")]
    [InlineData(307, "new/charge")]
    public async Task A_redirected_write_stays_in_the_transaction(int status, string location)
    {
        Billing.Handler = async (work, http) =>
        {
            await App.InsertAsync(work, http);
            await (App.IdOf(http) == "old" ? Redirect(status, location)(work, http) : Task.CompletedTask);
        };

        Ending ending = await OrderAsync(Shop, async work =>
        {
            await (work with { Http = Following }).CallAsync("billing/old");
            Assert.Equal("", await Billing.RowsAsync());
        });

        ending.AssertCommitted();
        await AssertRowsAsync(Shop, "order", "new/charge");
    }

    [Fact]
    public async Task A_write_that_a_service_of_dotnet_redirects_rolls_back_with_its_caller()
    {
        Depot.Handler = (work, http) =>
            App.IdOf(http) == "old" ? Redirect(308, "SELF/parcel")(work, http) : App.InsertAsync(work, http);

        Ending ending = await Billing.RunAsync(async work =>
        {
            Assert.Equal(200, (await (work with { Http = Following }).SendAsync("POST", "depot/old")).Status);
            throw new InvalidOperationException("The customer has left.");
        });

        ending.AssertFailed();
        Assert.Equal(["POST /old", "POST /parcel"], Depot.Requests);
        Assert.Equal("", await Depot.RowsAsync());
    }

    [Theory]
    [InlineData("SELF/count")]
    [InlineData("/count")]
    public async Task The_read_after_a_303_sees_the_write(string location)
    {
        Billing.Handler = async (work, http) =>
        {
            string count = await work.ScalarAsync("UPDATE counter SET n = n + 1 RETURNING n");
            await (App.IdOf(http) == "count" ? http.Response.WriteAsync(count) : Redirect(303, location)(work, http));
        };

        (await Shop.RunAsync(async work => Assert.Equal(
            "2", await (work with { Http = Following }).CallAsync("billing/charge")))).AssertCommitted();
    }

    [Theory]
    [InlineData("POST", 201, "SELF/a%20b?c#d", "CALLS/billing/a%20b?c#d")]
    [InlineData("POST", 201, "../x", "/billing/x")]
    [InlineData("POST", 201, "https://other.example/x", "https://other.example/x")]
    [InlineData("GET", 302, "https://other.example/x", "https://other.example/x")]
    [InlineData("GET", 307, "//other.example/x", "http://other.example/x")]
    public async Task Only_a_location_within_a_service_leads_to_the_port_for_calls(
        string method, int status, string location, string expected)
    {
        Billing.Handler = (work, http) =>
        {
            http.Response.Headers[Work.Header] = work.Token;
            return Redirect(status, location)(work, http);
        };

        Ending ending = await Shop.RunAsync(async work =>
        {
            using HttpResponseMessage response = await work.Http.SendAsync(work.Request(method, "billing/charges/1"));
            Assert.Equal(
                (status, expected.Replace("CALLS", $"http://127.0.0.1:{Shop.Sidecar.CallsPort}")),
                ((int)response.StatusCode, response.Headers.Location!.OriginalString));
        });

        ending.AssertCommitted();
    }

    [Theory]
    [InlineData(303)]
    [InlineData(307)]
    public async Task A_write_that_is_redirected_to_another_server_fails_the_transaction(int status)
    {
        Billing.Handler = async (work, http) =>
        {
            await App.InsertAsync(work, http);
            await Redirect(status, $"{Depot.Url}parcel")(work, http);
        };

        Ending ending = await OrderAsync(Shop, async work =>
            Assert.Equal(502, (await (work with { Http = Following }).SendAsync("POST", "billing/charge")).Status));

        ending.AssertFailed("redirected a write");
        Assert.Empty(Depot.Requests);
        await AssertRowsAsync(Shop, "", "");
    }

    [Theory]
    [InlineData("POST", 307)]
    [InlineData("OPTIONS", 200)]
    public async Task A_routers_own_response_needs_no_token(string method, int status)
    {
        Billing.Handler = Redirect(status, "/charges/");

        (await Shop.RunAsync(async work => Assert.Equal(
            status, (await work.SendAsync(method, "billing/charges")).Status))).AssertCommitted();
    }

    private static Func<Work, HttpContext, Task> Redirect(int status, string location) => (_, http) =>
    {
        http.Response.StatusCode = status;
        http.Response.Headers.Location = location.Replace("SELF", $"http://{http.Request.Host}");
        return Task.CompletedTask;
    };
}
