using System.Net.Sockets;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http;

namespace Ccr.Sidecar.Tests.Services;

/// <summary>Requests that are repeated, lost, abandoned or concurrent. None is executed twice.</summary>
[Trait("Category", "Integration")]
public sealed class RaceTests(Chain chain, ITestOutputHelper output) : ChainTest(chain, output)
{
    private readonly TaskCompletionSource _entered = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>HttpClient repeats a request without content if a used connection closes before the response.</summary>
    [Theory]
    [InlineData("POST", true)]
    [InlineData("GET", true)]
    [InlineData("HEAD", true)]
    [InlineData("DELETE", true)]
    [InlineData("POST", false)]
    [InlineData("GET", false)]
    public async Task A_request_whose_connection_closes_is_not_sent_again(string method, bool isInTransaction)
    {
        Billing.Handler = async (work, http) =>
        {
            await (isInTransaction ? App.InsertAsync(work, http) : Task.CompletedTask);
            if (App.IdOf(http) == "lost")
            {
                await CloseAsync(http);
            }
        };

        if (isInTransaction)
        {
            (await OrderAsync(Shop, SendAsync, retries: 0)).AssertFailed();
        }
        else
        {
            await SendAsync(Billing.WorkOf(null) with { AddressOf = target => new Uri(Billing.Url, target[8..]) });
        }

        Assert.Equal(["POST /first", $"{method} /lost"], Billing.Requests);
        await AssertRowsAsync(Shop, "", "");

        async Task SendAsync(Work work)
        {
            await work.CallAsync("billing/first");
            Assert.Equal(502, (await work.SendAsync(method, "billing/lost")).Status);
        }
    }

    [Fact]
    public async Task A_request_that_a_gateway_repeats_gets_the_first_response()
    {
        Billing.Handler = async (work, http) =>
        {
            await App.InsertAsync(work, http);
            await http.Response.WriteAsync($"receipt {Billing.Requests.Count}");
        };

        Ending ending = await OrderAsync(Caller("till"), async work =>
        {
            HttpRequestMessage request = work.Request("POST", "billing/charge");
            request.Headers.Add(RepeatingGateway.Header, "yes");
            Assert.Equal(new Reply(200, "receipt 1"), await work.SendAsync(request));
        });

        ending.AssertCommitted();
        await AssertRowsAsync(Caller("till"), "order", "charge");
    }

    [Theory]
    [InlineData("POST", null)]
    [InlineData("PUT", "same")]
    [InlineData("DELETE", null)]
    public async Task A_call_that_repeats_an_unanswered_one_fails_the_transaction(string method, string? key)
    {
        Billing.Handler = HangAsync;

        Ending ending = await OrderAsync(
            Shop,
            async work =>
            {
                _ = work.SendAsync(Request(work, method, "charge", "30", key));
                await _entered.Task.WaitAsync(Wait.Limit);
                Reply second = await work.SendAsync(Request(work, method, "charge", "30", key));
                Assert.Equal(502, second.Status);
                Assert.Contains("Idempotency-Key", second.Text, StringComparison.Ordinal);
            },
            retries: 0);

        ending.AssertFailed();
        Assert.Single(Billing.Requests);
        await AssertRowsAsync(Shop, "", "");
    }

    [Theory]
    [InlineData("GET", "charge", "30", "one")]
    [InlineData("POST", "charge", "30", "two")]
    [InlineData("POST", "charge", "40", "one")]
    [InlineData("POST", "charge?again", "30", "one")]
    public async Task A_read_and_a_different_call_are_no_repetition(string method, string path, string body, string key)
    {
        Billing.Handler = async (work, http) =>
        {
            await Task.Delay(100); // the calls overlap
            await App.InsertAsync(work, http);
        };

        Ending ending = await OrderAsync(Shop, async work =>
        {
            Reply[] replies = await Task.WhenAll(
                work.SendAsync(Request(work, method, "charge", "30", "one")),
                work.SendAsync(Request(work, method, path, body, key)));
            Assert.All(replies, reply => Assert.Equal(200, reply.Status));
        });

        ending.AssertCommitted();
        await AssertRowsAsync(Shop, "order", "charge charge");
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_call_that_is_abandoned_or_still_runs_fails_the_transaction(bool isAbandoned)
    {
        Billing.Handler = HangAsync;
        using CancellationTokenSource patience = new();

        Ending ending = await OrderAsync(
            Shop,
            async work =>
            {
                Task call = work.SendAsync(work.Request("POST", "billing/charge"), patience.Token);
                await _entered.Task.WaitAsync(Wait.Limit);
                if (isAbandoned)
                {
                    await patience.CancelAsync();
                    await Assert.ThrowsAnyAsync<OperationCanceledException>(() => call);
                }
            },
            retries: 0);

        ending.AssertFailed();
        Assert.Equal("0", await Billing.CounterAsync());
        await AssertRowsAsync(Shop, "", "");
    }

    [Fact]
    public async Task The_callers_death_ends_its_request_and_frees_the_locks_of_the_service()
    {
        Billing.Handler = HangAsync;
        Task<Reply> call;

        using (ProgramTransaction caller = await ProgramTransaction.BeginAsync(Shop.Sidecar))
        {
            call = Shop.WorkOf(caller.Reply.Token).SendAsync("POST", "billing/charge");
            await _entered.Task.WaitAsync(Wait.Limit);
        }

        Assert.Equal("0", await Billing.CounterAsync());
        Assert.Equal(502, (await call).Status);
    }

    [Fact]
    public async Task The_timeout_frees_the_locks_of_a_paused_handler()
    {
        // The first call of a new process may not reach its handler within the timeout.
        (await Shop.RunAsync(work => work.CallAsync("billing/warm"))).AssertCommitted();
        Billing.Requests.Clear();
        Billing.Handler = HangAsync;

        Ending ending = await Shop.RunAsync(work => work.CallAsync("billing/charge"), retries: 0, timeoutMs: 1_500);

        ending.AssertFailed("timeoutMs");
        Assert.True(ending.Thrown!.Message.Contains("timeoutMs", StringComparison.Ordinal), ending.Thrown.Message);
        Assert.Equal("0", await Billing.CounterAsync());
        Assert.Single(Billing.Requests);
    }

    [Fact]
    public async Task Concurrent_requests_get_one_session_in_turn()
    {
        Billing.Handler = async (work, http) => await http.Response.WriteAsync(
            await work.ScalarAsync("UPDATE counter SET n = n + 1 RETURNING n"));
        string[] counts = [];

        Ending ending = await OrderAsync(Shop, async work =>
            counts = await Task.WhenAll(Enumerable.Range(0, 5).Select(i => work.CallAsync($"billing/{i}"))));

        ending.AssertCommitted();
        Assert.Equal(["1", "2", "3", "4", "5"], counts.Order(StringComparer.Ordinal));
        Assert.Equal("5", await Billing.CounterAsync());
    }

    private static HttpRequestMessage Request(Work work, string method, string path, string body, string? key)
    {
        HttpRequestMessage request = work.Request(method, $"billing/{path}", new StringContent(body));
        request.Headers.Add("Idempotency-Key", key is null ? [] : [key]);
        return request;
    }

    /// <summary>Closes the connection as a program's exit does. An abort would reset it instead.</summary>
    private static Task CloseAsync(HttpContext http)
    {
        http.Features.Get<IConnectionSocketFeature>()!.Socket.Shutdown(SocketShutdown.Send);
        return AbortedAsync(http);
    }

    /// <summary>Locks the counter, and never responds.</summary>
    private async Task HangAsync(Work work, HttpContext http)
    {
        await work.CountAsync();
        _entered.TrySetResult();
        await AbortedAsync(http);
    }
}
