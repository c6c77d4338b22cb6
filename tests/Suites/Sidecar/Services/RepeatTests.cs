using Microsoft.AspNetCore.Http;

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
        TaskCompletionSource entered = new(), released = new();
        Billing.Handler = async (work, http) =>
        {
            entered.TrySetResult();
            await released.Task;
            await App.InsertAsync(work, http);
        };

        Ending ending = await Shop.RunAsync(async work =>
        {
            Task<Reply> first = SendAsync("1");
            await entered.Task.WaitAsync(Wait.Limit);
            Task<Reply> second = SendAsync("2");
            await (isAnother ? Task.Delay(100) : second);
            released.SetResult();
            Assert.Equal(isAnother ? 200 : 502, (await second).Status);
            await first;

            Task<Reply> SendAsync(string value)
            {
                HttpRequestMessage request = work.Request("POST", "billing/charge");
                request.Headers.TryAddWithoutValidation(header, value);
                return work.SendAsync(request);
            }
        });

        Assert.Equal(isAnother ? "committed" : "failed", ending.State);
        Assert.True(ending.Thrown is null, ending.ToString());
        Assert.Equal(isAnother ? "charge charge" : "", await Billing.RowsAsync());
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
    public async Task A_query_that_was_answered_may_be_sent_again()
    {
        Billing.Handler = async (work, http) => await http.Response.WriteAsync(await work.ScalarAsync(
            App.IdOf(http) == "query" ? "SELECT n FROM counter" : "UPDATE counter SET n = 7"));

        Ending ending = await Shop.RunAsync(async work =>
        {
            Assert.Equal("0", await work.CallAsync("billing/query"));
            await work.CallAsync("billing/write");
            Assert.Equal("7", await work.CallAsync("billing/query"));
        });

        ending.AssertCommitted();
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
