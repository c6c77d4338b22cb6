using System.Threading.RateLimiting;
using Ccr.Client;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;

namespace Ccr.Http.Tests;

/// <content>Responses that invite a retry: a rate limiter's, and those of middleware before Ccr's.</content>
public abstract partial class GatewayTests
{
    private readonly PartitionedRateLimiter<HttpContext> _limiter = PartitionedRateLimiter.Create<HttpContext, int>(
        _ => RateLimitPartition.GetConcurrencyLimiter(0, _ => new() { PermitLimit = 1 }));

    private int _rejection = 429;

    [Theory]
    [InlineData(408)]
    [InlineData(429)]
    [InlineData(503)]
    public async Task A_retry_passes_the_rate_limiter(int rejection)
    {
        _rejection = rejection;
        using RateLimitLease permit = TakeThePermit();
        _gateways.Handle = attempt =>
        {
            if (attempt.Number == 3)
            {
                permit.Dispose();
            }

            return attempt.PassAsync();
        };
        Assert.Equal((200, "done"), await PostAsync());
        Assert.Equal(3, _gateways.Attempts);
        await CommitsAsync(1);
    }

    [Fact]
    public async Task A_429_after_work_is_not_executed_again()
    {
        int runs = 0;
        _endpoint = http =>
        {
            runs += CcrAmbient.Branch is null ? 0 : 1; // it has used the transaction
            http.Response.StatusCode = 429;
            return Task.CompletedTask;
        };
        Assert.Equal((429, 1), ((await PostAsync()).Status, runs));
        await CommitsAsync(0);
    }

    [Fact]
    public async Task A_late_copy_of_a_rejected_attempt_is_rejected_too()
    {
        Gateways.Attempt? last = null;
        _gateways.Handle = attempt => (last = attempt).PassAsync();
        using (TakeThePermit())
        {
            Assert.Equal(429, (await PostAsync()).Status);
        }

        using HttpResponseMessage late = await last!.ForwardAsync();
        Assert.Equal(429, (int)late.StatusCode);
        await CommitsAsync(0);
    }

    /// <summary>A caller of version 0.2.0 cannot tell that one of its hedged attempts has worked.</summary>
    [Fact]
    public async Task A_429_stays_the_response_for_a_caller_that_counts_no_attempts()
    {
        using RateLimitLease permit = TakeThePermit();
        _gateways.Handle = attempt =>
        {
            Assert.True(attempt.Headers.Remove("ccr-attempt"));
            if (attempt.Number == 2)
            {
                permit.Dispose();
            }

            return attempt.PassAsync();
        };
        Assert.Equal(429, (await PostAsync()).Status);
        await CommitsAsync(0);
    }

    /// <summary>When all hedged attempts fail, the caller gets the response to the first.</summary>
    [Fact]
    public async Task A_429_does_not_count_when_the_response_to_another_attempt_is_lost()
    {
        _defaults = http => Hedges(http, Timeout.InfiniteTimeSpan);
        using RateLimitLease permit = TakeThePermit();
        _gateways.Handle = attempt =>
        {
            if (attempt.Number == 1)
            {
                return attempt.PassAsync();
            }

            permit.Dispose();
            return attempt.ReplaceAsync(504);
        };
        Assert.Equal(429, (await PostAsync()).Status);
        await RollsBackAsync("429");
    }

    private RateLimitLease TakeThePermit() => _limiter.AttemptAcquire(new DefaultHttpContext());

    public sealed class WithAddCcr(World world) : GatewayTests(world, byAddCcr: true);

    public sealed class WithAddCcrActions(World world) : GatewayTests(world, byAddCcr: false)
    {
        [Fact]
        public async Task A_request_that_an_earlier_handler_makes_itself_joins_the_action()
        {
            _defaults = http => http.AddHttpMessageHandler(() => new Handler(async (request, send) =>
            {
                using HttpRequestMessage other = new(request.Method, "http://stock/work?version=2");
                return await send(other);
            }));
            _endpoint = http => CcrAmbient.Branch is null ? http.Response.WriteAsync("outside") : AddAsync(http);
            Assert.Equal((200, "done"), await PostAsync());
            await CommitsAsync(1);
        }

        [Fact]
        public async Task After_a_401_of_earlier_middleware_the_caller_decides()
        {
            _first = (http, _) => Results.Unauthorized().ExecuteAsync(http);
            Assert.Equal(401, (await PostAsync()).Status);
            await CommitsAsync(0);
        }

        [Fact]
        public async Task A_401_of_earlier_middleware_rolls_back_when_a_copy_has_worked()
        {
            _first = (http, next) => _atWork.TrySetResult() ? next(http) : Results.Unauthorized().ExecuteAsync(http);
            _gateways.Handle = async attempt =>
            {
                (await attempt.ForwardAsync()).Dispose();
                await attempt.PassAsync();
            };
            Assert.Equal(401, (await PostAsync()).Status);
            await RollsBackAsync("401");
        }

        [Fact]
        public async Task A_failure_of_earlier_middleware_after_the_work_rolls_back()
        {
            _defaults = _ => { };
            _endpoint = _ => AddOnlyAsync();
            _first = async (http, next) =>
            {
                await next(http);
                throw new InvalidOperationException("the audit log is full");
            };
            Assert.Equal(500, (await PostAsync()).Status);
            await RollsBackAsync("500");
        }
    }

    private Task AddOnlyAsync() => TestService.AddAsync(world.Stock, _row, CancellationToken.None);
}
