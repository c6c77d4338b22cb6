using Ccr.Client;
using Ccr.Protocol.Messages;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Http.Resilience;
using Microsoft.Extensions.Logging;

namespace Ccr.Http.Tests;

/// <summary>
/// A caller with .NET's resilience handlers and service discovery, two gateways, and a service. Work is committed once
/// if the caller got the service's response, and not at all otherwise.
/// </summary>
[Collection("World")]
public abstract partial class GatewayTests(World world, bool byAddCcr) : IAsyncLifetime
{
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(60);

    private readonly int _row = world.NewRow();
    private readonly TaskCompletionSource _atWork = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _gate = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly AbortWatch _watch = new();
    private string _name = world.NewName("osaka");
    private WebApplication _service = null!;
    private Gateways _gateways = null!;
    private AtomicAction _action = null!;
    private Func<HttpContext, RequestDelegate, Task> _first = (http, next) => next(http);
    private Func<HttpContext, Task> _endpoint = null!;
    private Action<IHttpClientBuilder> _defaults = Retries;
    private bool _asStream;

    public async ValueTask InitializeAsync()
    {
        _endpoint = AddAsync;
        _service = await ServeAsync(_name);
        _gateways = await Gateways.StartAsync(new Uri(_service.Urls.Single()));
        await world.Tokyo.FindsAsync(_name);
        _action = await world.Tokyo.Client.OpenAsync();
    }

    public async ValueTask DisposeAsync()
    {
        _gate.TrySetResult();
        await _action.DisposeAsync();
        await _gateways.DisposeAsync();
        await _service.StopAsync();
        await _service.DisposeAsync();
    }

    [Theory]
    [InlineData(0)]
    [InlineData(408)]
    [InlineData(500)]
    [InlineData(524)]
    public async Task A_retry_through_another_gateway_is_not_executed_again(int status)
    {
        _gateways.Handle = attempt => attempt.Number == 1 ? attempt.ReplaceAsync(status) : attempt.PassAsync();
        Assert.Equal((200, "done"), await PostAsync());
        Assert.Equal(2, _gateways.Attempts);
        await CommitsAsync(1);
    }

    [Theory]
    [InlineData(200)]
    [InlineData(403)]
    [InlineData(429)]
    [InlineData(500)]
    public async Task A_response_of_a_gateway_rolls_back(int status)
    {
        _gateways.Handle = attempt => attempt.ReplaceAsync(status);
        Assert.Equal(status, (await PostAsync()).Status);
        Assert.Equal(status != 200, CcrRetry.IsPassing(await RollsBackAsync($"{status}")));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_response_that_is_cut_short_rolls_back(bool asStream)
    {
        _asStream = asStream;
        _gateways.Handle = attempt =>
        {
            attempt.Http.Response.ContentLength = 100; // Kestrel closes the connection after the shorter body
            return attempt.PassAsync();
        };
        Assert.NotNull(await Record.ExceptionAsync(PostAsync));
        await RollsBackAsync("only a part");
    }

    [Fact]
    public async Task Hedged_attempts_are_executed_once()
    {
        _defaults = http => Hedges(http, TimeSpan.Zero);
        _endpoint = async http =>
        {
            await _gate.Task;
            await AddAsync(http);
        };
        _gateways.Handle = async attempt =>
        {
            Task passing = attempt.PassAsync();
            if (attempt.Number == 2)
            {
                _gate.SetResult();
            }

            await passing;
        };
        Assert.Equal((200, "done"), await PostAsync());
        await CommitsAsync(1);
    }

    [Fact]
    public async Task An_attempt_that_times_out_is_finished_for_the_retry()
    {
        using CancellationTokenSource timeout = new();
        _endpoint = async http =>
        {
            await TestService.AddAsync(world.Stock, _row, http.RequestAborted);
            _atWork.SetResult();
            await _watch.Aborted.WaitAsync(Limit);
            await http.Response.WriteAsJsonAsync("done"); // writes nothing once the request is aborted
        };
        _gateways.Handle = attempt => attempt.Number == 1 ? TimeOutAsync(attempt) : attempt.PassAsync();
        Assert.Equal((200, "\"done\""), await PostAsync());
        await CommitsAsync(1);

        async Task TimeOutAsync(Gateways.Attempt attempt)
        {
            _ = attempt.ForwardAsync(cancellation: timeout.Token);
            await _atWork.Task;
            await timeout.CancelAsync();
            attempt.Http.Response.StatusCode = 504;
        }
    }

    [Theory]
    [InlineData(false, 200)]
    [InlineData(true, 307)]
    public async Task A_redirect_to_another_host_does_not_repeat_work(bool worksFirst, int status)
    {
        _endpoint = async http =>
        {
            if (!_atWork.TrySetResult())
            {
                await AddAsync(http);
                return;
            }

            if (worksFirst)
            {
                await TestService.AddAsync(world.Stock, _row, http.RequestAborted);
            }

            string other = _gateways.Addresses.Single(address => address != $"http://{http.Request.Host}");
            http.Response.Redirect($"{other}/work", permanent: false, preserveMethod: true);
        };
        Assert.Equal(status, (await PostAsync()).Status);
        await CommitsAsync(1);
    }

    [Fact]
    public async Task An_unhandled_exception_is_the_response_of_the_service()
    {
        _defaults = _ => { };
        _endpoint = _ => throw new InvalidOperationException("the printer is on fire");
        Assert.Equal(500, (await PostAsync()).Status);
        Assert.False(CcrRetry.IsPassing(await RollsBackAsync("the printer is on fire")));
    }

    [Fact]
    public async Task A_refusal_by_another_service_rolls_back()
    {
        await using WebApplication other = await ServeAsync(world.NewName("osaka"));
        _gateways.Handle = async attempt =>
        {
            (await attempt.ForwardAsync()).Dispose();
            await attempt.PassAsync(new Uri(other.Urls.Single()));
        };
        await Assert.ThrowsAsync<CcrRefusedException>(PostAsync);
        await RollsBackAsync(_name);
        await other.StopAsync();
    }

    [Fact]
    public async Task A_handler_of_the_caller_may_throw_for_a_response_of_the_service()
    {
        _defaults = http => http.AddHttpMessageHandler(() => new Handler(
            async (request, send) => (await send(request)).EnsureSuccessStatusCode()));
        _endpoint = http => Results.NotFound().ExecuteAsync(http);
        await Assert.ThrowsAsync<HttpRequestException>(PostAsync);
        await CommitsAsync(0);
    }

    [Fact]
    public async Task A_handler_of_the_caller_may_retry_with_a_new_message()
    {
        _defaults = http => http.AddHttpMessageHandler(() => new Handler(async (request, send) =>
        {
            (await send(request)).Dispose();
            using HttpRequestMessage copy = new(request.Method, request.RequestUri);
            return await send(copy);
        }));
        Assert.Equal((200, "done"), await PostAsync());
        await CommitsAsync(1);
    }

    private static void Retries(IHttpClientBuilder http) => http.AddStandardResilienceHandler(options =>
    {
        options.Retry.Delay = TimeSpan.FromMilliseconds(1);
        options.AttemptTimeout.Timeout = Limit;
        options.TotalRequestTimeout.Timeout = options.CircuitBreaker.SamplingDuration = 2 * Limit;
    });

    private static void Hedges(IHttpClientBuilder http, TimeSpan delay) =>
        http.AddStandardHedgingHandler().Configure(options =>
        {
            options.Hedging.Delay = delay;
            options.Endpoint.Timeout.Timeout = Limit;
            options.TotalRequestTimeout.Timeout = options.Endpoint.CircuitBreaker.SamplingDuration = 2 * Limit;
        });

    private async Task<WebApplication> ServeAsync(string name, params string[] settings)
    {
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder(["--urls", "http://127.0.0.1:0", .. settings]);
        builder.Logging.ClearProviders();
        builder.Services.AddRateLimiter(options =>
        {
            options.GlobalLimiter = _limiter;
            options.OnRejected = (rejected, _) =>
            {
                rejected.HttpContext.Response.StatusCode = _rejection;
                return ValueTask.CompletedTask;
            };
        });
        string node = world.Osaka.Layout.Root;
        _ = byAddCcr
            ? builder.Services.AddCcr(ccr => ccr.UseNode(node).ServeAs(name))
            : builder.Services.AddCcrService(options => (options.Name, options.NodeData) = (name, node));
        _watch.AddTo(builder.Services);
        WebApplication app = builder.Build();
        app.Use((http, next) => _first(http, next));
        if (!byAddCcr)
        {
            app.UseCcrActions();
        }

        app.UseRateLimiter();
        app.MapPost("/work", http => _endpoint(http));
        await app.StartAsync();
        await app.Services.GetRequiredService<CcrService>().Server!.Registered;
        return app;
    }

    private async Task AddAsync(HttpContext http)
    {
        await TestService.AddAsync(world.Stock, _row, http.RequestAborted);
        await http.Response.WriteAsync("done");
    }

    /// <summary>The client is set up as Aspire does it: the defaults come first.</summary>
    private async Task<(int Status, string Body)> PostAsync()
    {
        ServiceCollection services = new();
        services.AddSingleton<IConfiguration>(new ConfigurationBuilder().AddCommandLine(
            [.. _gateways.Addresses.Select((address, i) => $"Services:stock:http:{i}={address}")]).Build());
        services.AddServiceDiscovery().ConfigureHttpClientDefaults(http =>
        {
            _defaults(http);
            http.AddServiceDiscovery();
        });
        _ = byAddCcr
            ? services.AddCcr(ccr => ccr.UseNode(world.Tokyo.Layout.Root).AddService(_name, "http://stock/"))
            : services.AddHttpClient("stock").AddCcrActions(_name).Services;
        await using ServiceProvider provider = services.BuildServiceProvider();
        using HttpClient client = provider.GetRequiredService<IHttpClientFactory>().CreateClient("stock");
        using IDisposable entered = CcrAmbient.Enter(_action);
        using HttpRequestMessage request = new(HttpMethod.Post, "http://stock/work");

        // Hedged attempts share the content. Computing its length at the same time can give it two such headers.
        request.Content = new StringContent("x") { Headers = { ContentLength = 1 } };
        using HttpResponseMessage response = await client.SendAsync(
            request, _asStream ? HttpCompletionOption.ResponseHeadersRead : HttpCompletionOption.ResponseContentRead);
        using StreamReader body = new(await response.Content.ReadAsStreamAsync());
        return ((int)response.StatusCode, await body.ReadToEndAsync());
    }

    private async Task CommitsAsync(int stock)
    {
        Assert.Null((await _action.TransCloseAsync()).Refusal);
        await world.ExpectAsync(_row, 0, stock);
    }

    private async Task<Refusal> RollsBackAsync(string why)
    {
        Refusal? refusal = (await _action.TransCloseAsync()).Refusal;
        Assert.NotNull(refusal);
        Assert.Contains(why, refusal.Text, StringComparison.Ordinal);
        await world.ExpectAsync(_row, 0, 0);
        return refusal;
    }

    private sealed class Handler(
        Func<HttpRequestMessage, Func<HttpRequestMessage, Task<HttpResponseMessage>>, Task<HttpResponseMessage>> handle)
        : DelegatingHandler
    {
        protected override Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request, CancellationToken cancellationToken) =>
            handle(request, next => base.SendAsync(next, cancellationToken));
    }
}
