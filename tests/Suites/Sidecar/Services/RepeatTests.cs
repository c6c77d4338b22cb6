namespace Ccr.Sidecar.Tests.Services;

/// <summary>When a program may send a write again, and what a handled error leaves behind.</summary>
[Trait("Category", "Integration")]
public sealed class RepeatTests(Chain chain, ITestOutputHelper output) : ChainTest(chain, output)
{
    [Theory]
    [InlineData("Authorization", true)]
    [InlineData("If-Match", true)]
    [InlineData("X-Tenant", true)]
    [InlineData("traceparent", false)]
    [InlineData("X-B3-SpanId", false)]
    [InlineData("X-Request-Id", false)]
    [InlineData("X-Retry-Count", false)]
    public async Task Only_the_requests_own_headers_make_it_another_one(string header, bool isAnother)
    {
        List<int> statuses = [];

        Ending ending = await Shop.RunAsync(async work =>
        {
            foreach (string value in (string[])["1", "2"])
            {
                HttpRequestMessage request = work.Request("POST", "billing/charge");
                request.Headers.TryAddWithoutValidation(header, value);
                statuses.Add((await work.SendAsync(request)).Status);
            }
        });

        Assert.Equal([200, isAnother ? 200 : 502], statuses);
        Assert.Equal(
            isAnother ? ("committed", "charge charge") : ("failed", ""), (ending.State, await Billing.RowsAsync()));
    }

    [Fact]
    public async Task A_request_that_a_sidecar_has_undone_may_be_sent_again()
    {
        Billing.Handler = async (work, http) =>
        {
            await App.InsertAsync(work, http);
            http.Response.StatusCode = Billing.Requests.Count == 1 ? 429 : 200;
        };

        Ending ending = await OrderAsync(Shop, async work =>
        {
            Assert.Equal(429, (await work.SendAsync("POST", "billing/charge")).Status);
            await work.CallAsync("billing/charge");
        });

        ending.AssertCommitted();
        await AssertRowsAsync(Shop, "order", "charge");
    }

    [Fact]
    public async Task A_4xx_of_a_service_of_dotnet_undoes_nothing_even_with_a_copied_report()
    {
        Depot.Handler = async (work, http) =>
        {
            await App.InsertAsync(work, http);
            http.Response.StatusCode = 409;
            http.Response.Headers["ccr-undone"] = "another";
        };

        Ending ending = await Billing.RunAsync(async work =>
        {
            Assert.Equal(409, (await work.SendAsync("POST", "depot/parcel")).Status);
            Assert.Equal(502, (await work.SendAsync("POST", "depot/parcel")).Status);
        });

        ending.AssertFailed("twice");
        Assert.Single(Depot.Requests);
    }

    [Fact]
    public async Task A_successful_call_shows_that_an_earlier_error_was_handled()
    {
        Billing.Handler = (work, http) =>
        {
            http.Response.StatusCode = App.IdOf(http) == "taken" ? 409 : 200;
            return App.InsertAsync(work, http);
        };

        Ending ending = await Shop.RunAsync(async work =>
        {
            await work.SendAsync("POST", "billing/taken");
            await work.CallAsync("billing/free");
            throw new InvalidOperationException("The card was refused.");
        });

        ending.AssertFailed("The program has rolled the transaction back.");
    }
}
