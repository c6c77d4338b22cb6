using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Primitives;

namespace Ccr.Http.Tests;

/// <summary>Two reverse proxies in front of one service. They pass the Host header on as they got it.</summary>
internal sealed class Gateways(Uri service) : IAsyncDisposable
{
    private readonly HttpClient _upstream = new(new SocketsHttpHandler { AllowAutoRedirect = false });
    private WebApplication _app = null!;
    private int _attempts;

    /// <summary>What they do with each request; they count from 1, together.</summary>
    public Func<Attempt, Task> Handle { get; set; } = attempt => attempt.PassAsync();

    public int Attempts => Volatile.Read(ref _attempts);

    public string[] Addresses => [.. _app.Urls];

    public static async Task<Gateways> StartAsync(Uri service)
    {
        Gateways gateways = new(service);
        WebApplicationBuilder builder =
            WebApplication.CreateSlimBuilder(["--urls", "http://127.0.0.1:0;http://127.0.0.1:0"]);
        builder.Logging.ClearProviders();
        gateways._app = builder.Build();
        gateways._app.Run(http => gateways.Handle(gateways.Arrive(http)));
        await gateways._app.StartAsync();
        return gateways;
    }

    public async ValueTask DisposeAsync()
    {
        await _app.DisposeAsync();
        _upstream.Dispose();
    }

    private Attempt Arrive(HttpContext http) => new(Interlocked.Increment(ref _attempts), http, service, _upstream);

    /// <summary>One request at a gateway. It can be forwarded more than once, also after its response.</summary>
    internal sealed class Attempt(int number, HttpContext http, Uri service, HttpClient upstream)
    {
        private readonly HttpMethod _method = new(http.Request.Method);
        private readonly Uri _target = new(service, $"{http.Request.Path}{http.Request.QueryString}");

        public Dictionary<string, StringValues> Headers { get; } = new(http.Request.Headers);

        public int Number => number;

        public HttpContext Http => http;

        public async Task<HttpResponseMessage> ForwardAsync(Uri? to = null, CancellationToken cancellation = default)
        {
            using HttpRequestMessage request = new(_method, to is null ? _target : new Uri(to, _target.PathAndQuery));
            foreach ((string name, StringValues values) in Headers)
            {
                request.Headers.TryAddWithoutValidation(name, values.ToArray());
            }

            return await upstream.SendAsync(request, cancellation);
        }

        public async Task PassAsync(Uri? to = null)
        {
            using HttpResponseMessage response = await ForwardAsync(to);
            http.Response.StatusCode = (int)response.StatusCode;
            foreach ((string name, IEnumerable<string> values) in response.Headers)
            {
                if (name != "Transfer-Encoding")
                {
                    http.Response.Headers[name] = values.ToArray();
                }
            }

            await response.Content.CopyToAsync(http.Response.Body);
        }

        /// <summary>The service works; the gateway responds with its own status, or for 0 with a reset.</summary>
        public async Task ReplaceAsync(int status)
        {
            (await ForwardAsync()).Dispose();
            if (status == 0)
            {
                http.Abort();
            }
            else
            {
                http.Response.StatusCode = status;
            }
        }
    }
}
