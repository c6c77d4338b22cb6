using System.Text;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Ccr.Sidecar;

/// <summary>One HTTP port. Each has a host of its own, so that the ports start and stop at different times.</summary>
internal sealed class WebServer(WebApplication application) : IAsyncDisposable
{
    /// <param name="services">The services of the sidecar's host.</param>
    /// <param name="setting">The name of the setting, for an error.</param>
    /// <param name="url">Where to listen. HTTPS takes the certificate of Kestrel:Certificates:Default.</param>
    /// <param name="respond">Handles all requests.</param>
    /// <param name="filters">The middleware in front of that.</param>
    public static async Task<WebServer> StartAsync(
        IServiceProvider services, string setting, string url, RequestDelegate respond,
        IEnumerable<IStartupFilter>? filters = null)
    {
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new());
        builder.Configuration.AddInMemoryCollection(
            services.GetRequiredService<IConfiguration>().GetSection("Kestrel:Certificates").AsEnumerable());
        builder.WebHost.UseKestrelCore().UseKestrelHttpsConfiguration().UseUrls(url).ConfigureKestrel(kestrel =>
        {
            kestrel.Configure(builder.Configuration.GetSection("Kestrel"));
            kestrel.AddServerHeader = false;
            kestrel.Limits.MaxConcurrentConnections = SidecarLimits.Connections;
            kestrel.Limits.MaxRequestBodySize = null; // only a body in a transaction is kept in memory
            kestrel.RequestHeaderEncodingSelector = static _ => Encoding.Latin1;
            kestrel.ResponseHeaderEncodingSelector = static _ => Encoding.Latin1;
        });
        builder.Services.AddSingleton(services.GetRequiredService<ILoggerFactory>());
        builder.Services.AddSingleton<IHostLifetime, NoSignals>();
        foreach (IStartupFilter filter in filters ?? [])
        {
            builder.Services.AddSingleton(filter);
        }

        WebApplication application = builder.Build();
        application.Run(respond);
        try
        {
            await application.StartAsync();
            return new(application);
        }
        catch (Exception e)
        {
            await application.DisposeAsync();
            throw new IOException(
                $"The sidecar cannot listen at {url} ({e.Message}). Change {setting}.", e.GetBaseException());
        }
    }

    /// <summary>Takes no new request, and waits for the others.</summary>
    public Task StopAsync(CancellationToken limit) => application.StopAsync(limit);

    public ValueTask DisposeAsync() => application.DisposeAsync();

    /// <summary>The sidecar's own host handles SIGTERM.</summary>
    private sealed class NoSignals : IHostLifetime
    {
        public Task WaitForStartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
