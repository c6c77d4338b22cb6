using System.Diagnostics;
using System.Net.Security;
using System.Security.Cryptography;
using System.Text;
using Ccr.Client;
using Ccr.Client.Settings;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Https;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Ccr.Http;

/// <summary>
/// A second web server, for the requests that other replicas forward. It passes them to the application's own pipeline.
/// The application's port would not do: it may have no TLS, and it would see a replica as the client.
/// </summary>
internal sealed class ForwardListener : IHttpApplication<HttpContext>, IAsyncDisposable
{
    /// <summary>
    /// The header limit is generous, because the first replica has already applied the application's limits, and has
    /// added a header.
    /// </summary>
    private const int HeaderBytesMax = 512 << 10;

    private readonly string _key = RandomNumberGenerator.GetHexString(32, lowercase: true);
    private readonly RequestDelegate _pipeline;
    private readonly IHttpContextFactory _contexts;
    private readonly WebApplication _container;
    private readonly IServer _server;
    private ListenOptions? _port;

    private ForwardListener(IServiceNetwork network, IServiceProvider application, RequestDelegate pipeline)
    {
        _pipeline = pipeline;
        _contexts = application.GetRequiredService<IHttpContextFactory>();
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(
            new WebApplicationOptions { ContentRootPath = AppContext.BaseDirectory });
        builder.Services.AddSingleton(application.GetRequiredService<ILoggerFactory>());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel => Configure(kestrel, network));
        _container = builder.Build(); // never started: it would handle signals, and log a second start
        _server = _container.Services.GetRequiredService<IServer>();
    }

    /// <summary>Starts listening, and publishes the address in the store.</summary>
    public static async Task<ForwardListener> StartAsync(
        IServiceNetwork network, IServiceProvider application, RequestDelegate pipeline)
    {
        ForwardListener listener = new(network, application, pipeline);
        await listener._server.StartAsync(listener, CancellationToken.None).ConfigureAwait(false);
        network.AcceptsForwarded(listener._port!.IPEndPoint!.Port, listener._key);
        return listener;
    }

    public HttpContext CreateContext(IFeatureCollection contextFeatures) => _contexts.Create(contextFeatures);

    public async Task ProcessRequestAsync(HttpContext context)
    {
        if (!ForwardedRequest.TryRestore(context, _key))
        {
            context.Response.StatusCode = StatusCodes.Status421MisdirectedRequest;
            return;
        }

        _ = ActivityContext.TryParse(
            context.Request.Headers.TraceParent, context.Request.Headers.TraceState, true, out ActivityContext parent);
        using Activity? span = CcrTelemetry.Source.StartActivity("ccr forwarded request", ActivityKind.Server, parent)
            ?? (parent == default ? null : new Activity("ccr forwarded request")
                .SetParentId(parent.TraceId, parent.SpanId, parent.TraceFlags).Start());
        await _pipeline(context).ConfigureAwait(false);
    }

    public void DisposeContext(HttpContext context, Exception? exception) => _contexts.Dispose(context);

    /// <summary>Stops without waiting for requests, because the service has already ended its branches.</summary>
    public async ValueTask DisposeAsync()
    {
        await _server.StopAsync(new CancellationToken(canceled: true)).ConfigureAwait(false);
        await _container.DisposeAsync().ConfigureAwait(false);
    }

    private void Configure(KestrelServerOptions kestrel, IServiceNetwork network)
    {
        (kestrel.AddServerHeader, kestrel.AllowAlternateSchemes) = (false, true);
        kestrel.ResponseHeaderEncodingSelector = static _ => Encoding.UTF8;
        (kestrel.Limits.MinRequestBodyDataRate, kestrel.Limits.MinResponseDataRate) = (null, null);
        kestrel.Limits.MaxRequestHeadersTotalSize = kestrel.Limits.Http2.MaxRequestHeaderFieldSize = HeaderBytesMax;
        kestrel.Limits.MaxRequestHeaderCount = 1_000;
        kestrel.Listen(network.ListenAddress, network.TakeForwardingPort(), port =>
        {
            _port = port;
            port.Protocols = HttpProtocols.Http2;
            if (network.Certificate is { } certificate)
            {
                port.UseHttps(new TlsHandshakeCallbackOptions
                {
                    OnConnection = _ => new ValueTask<SslServerAuthenticationOptions>(certificate.Accepting()),
                });
            }
        });
    }
}
