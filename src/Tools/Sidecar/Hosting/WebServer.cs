using System.Diagnostics;
using System.Text;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Ccr.Sidecar;

/// <summary>One HTTP port. Each has a host of its own, so that the ports start and stop at different times.</summary>
/// <param name="setting">The name of the setting, for an error.</param>
/// <param name="url">Where to listen. HTTPS takes the certificate of Kestrel:Certificates:Default.</param>
/// <param name="respond">Handles all requests.</param>
internal sealed class WebServer(string setting, string url, RequestDelegate respond) : IAsyncDisposable
{
    private WebApplication? _application;

    public PortConnections Connections { get; } = new();

    /// <summary>The middleware in front of the handler.</summary>
    public IEnumerable<IStartupFilter> Filters { get; init; } = [];

    /// <summary>The limit of a request's first line, and that of its headers.</summary>
    public int HeadBytes { get; init; } = SidecarLimits.HeadBytes;

    public bool TakesPlainHttp2 { get; init; }

    public MalformedCalls? Malformed { get; init; }

    /// <param name="services">The services of the sidecar's host.</param>
    public async Task StartAsync(IServiceProvider services)
    {
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new());
        builder.Configuration.AddInMemoryCollection(
            services.GetRequiredService<IConfiguration>().GetSection("Kestrel:Certificates").AsEnumerable());
        builder.WebHost.UseKestrelCore().UseKestrelHttpsConfiguration().UseUrls(url)
            .UseSockets(sockets => sockets.MaxReadBufferSize = HeldBody.PieceBytes) // it is outside the budget
            .ConfigureKestrel(kestrel => Configure(kestrel, builder.Configuration));
        builder.Services.AddSingleton(services.GetRequiredService<ILoggerFactory>());
        builder.Services.AddSingleton<IHostLifetime, NoSignals>();
        foreach (IStartupFilter filter in Filters.Prepend(new HoldingFilter()))
        {
            builder.Services.AddSingleton(filter);
        }

        _application = builder.Build();
        _application.Run(respond);
        if (Malformed is not null)
        {
            _application.Services.GetRequiredService<DiagnosticListener>()
                .Subscribe(Malformed, static name => name == MalformedCalls.Event);
        }

        try
        {
            await _application.StartAsync();
        }
        catch (Exception e)
        {
            throw new IOException(
                $"The sidecar cannot listen at {url} ({e.Message}). Change {setting}.", e.GetBaseException());
        }
    }

    /// <summary>Takes no new request, and waits for the others.</summary>
    public Task StopAsync(CancellationToken limit) => _application?.StopAsync(limit) ?? Task.CompletedTask;

    public ValueTask DisposeAsync() => _application?.DisposeAsync() ?? default;

    private void Configure(KestrelServerOptions kestrel, ConfigurationManager settings)
    {
        bool hasPlainHttp2 = TakesPlainHttp2 && url.StartsWith("http:", StringComparison.Ordinal);
        kestrel.Configure(settings.GetSection("Kestrel"));
        kestrel.AddServerHeader = false;
        kestrel.AllowAlternateSchemes = hasPlainHttp2;
        kestrel.RequestHeaderEncodingSelector = static _ => Encoding.Latin1;
        kestrel.ResponseHeaderEncodingSelector = static _ => Encoding.Latin1;
        kestrel.ConfigureEndpointDefaults(endpoint =>
        {
            endpoint.Use(Count);
            _ = hasPlainHttp2 ? endpoint.Use(PlainHttp2.Before) : null;
            _ = Malformed is not null ? endpoint.Use(WatchedInput.Before) : null;
        });

        // The server behind the sidecar decides what is too long or too slow.
        KestrelServerLimits limits = kestrel.Limits;
        limits.MaxRequestLineSize = limits.MaxRequestHeadersTotalSize = HeadBytes;
        limits.Http2.MaxRequestHeaderFieldSize = HeadBytes;
        limits.MaxRequestHeaderCount = SidecarLimits.Headers;
        limits.MaxRequestBodySize = null; // only a body in a transaction is kept in memory
        limits.MinRequestBodyDataRate = null;
    }

    private ConnectionDelegate Count(ConnectionDelegate next) => async connection =>
    {
        using PortConnections.Connection? counted = Connections.TryAdd();
        if (counted is not null)
        {
            connection.Features.Set(counted);
            using CancellationTokenRegistration makingRoom = counted.Stop.Register(connection.Abort);
            await next(connection);
        }
    };

    /// <summary>A connection is spare between its requests.</summary>
    private sealed class HoldingFilter : IStartupFilter
    {
        public Action<IApplicationBuilder> Configure(Action<IApplicationBuilder> next) => app =>
            next(app.Use(async (HttpContext http, RequestDelegate rest) =>
            {
                using (http.Features.GetRequiredFeature<PortConnections.Connection>().Hold())
                {
                    await rest(http);
                }
            }));
    }

    /// <summary>The sidecar's own host handles SIGTERM.</summary>
    private sealed class NoSignals : IHostLifetime
    {
        public Task WaitForStartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
