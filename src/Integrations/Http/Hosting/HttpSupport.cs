using Ccr.Client;
using Ccr.Client.Settings;
using Ccr.Http.Hosting;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Http;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace Ccr.Http;

/// <summary>The HTTP part of AddCcr and CcrRuntime, which load this class by its name.</summary>
internal sealed class HttpSupport : IHttpSupport
{
    /// <summary>gRPC reports failures in trailers, which only its own interceptors read.</summary>
    public static bool IsGrpc(string? contentType) =>
        contentType?.StartsWith("application/grpc", StringComparison.OrdinalIgnoreCase) == true;

    public SettingShape ShapeOf(bool serves)
    {
        SettingShape service = SettingShape.Of(typeof(CcrServiceOptions));
        return !serves ? service : service.With(
            SettingShape.Unused("AddCcr takes Ccr:ServeAs, and its own manager or Ccr:NodeFolder"),
            nameof(CcrServiceOptions.Name), nameof(CcrServiceOptions.NodeData));
    }

    public void AddTo(
        IServiceCollection services, Func<IServiceProvider, IAsyncDisposable?> running,
        Func<IServiceProvider, Func<Uri?, string?>?> called)
    {
        services.TryAddSingleton(provider => running(provider) as CcrService ?? throw new InvalidOperationException(
            "This program is not a Ccr service: name it with ServeAs, or with the setting Ccr:ServeAs."));
        services.AddHttpContextAccessor();
        services.AddHttpClient(Discovery.Name).RemoveAllLoggers();
        services.AddSingleton<IHttpMessageHandlerBuilderFilter>(provider => new OutgoingRequests(called(provider)));
        services.AddSingleton<IStartupFilter>(provider => new IncomingRequests(() => running(provider) as CcrService));
        CacheBypass.AddTo(services);
        ActionErrors.AddTo(services);
        DetachedKeyRing.AddTo(services);
    }

    public Func<string?>? RouteOf(IServiceProvider container)
    {
        IHttpContextAccessor? requests = container.GetService<IHttpContextAccessor>();
        return () =>
        {
            try
            {
                return (requests?.HttpContext?.GetEndpoint() as RouteEndpoint)?.RoutePattern.RawText;
            }
            catch (Exception)
            {
                return null; // work that a request has started can outlive it, and HttpContext is not thread-safe
            }
        };
    }

    public async Task<(IAsyncDisposable Service, Task Registered)> ServeAsync(
        string name, string node, IServiceNetwork? network, CcrClient client, Action<object> bind,
        ILoggerFactory loggers, CancellationToken cancellation)
    {
        CcrServiceOptions options = new();
        bind(options);
        (options.Name, options.NodeData) = (name, node);
        CcrService service = new(Options.Create(options), TimeProvider.System, loggers.CreateLogger<CcrService>());
        service.Client = client;
        service.Router = network is null ? null : new ReplicaRouter(service, network);
        await service.StartAsync(cancellation).ConfigureAwait(false);
        return (service, service.Server!.Registered);
    }

    public async Task<string> DiscoverAsync(
        IServiceProvider? container, string service, string address, bool isUrgent, CancellationToken cancellation)
    {
        using HttpClient client = container?.GetService<IHttpClientFactory>()?.CreateClient(Discovery.Name) ?? new();
        return await Discovery.AskAsync(client, service, address, isUrgent, cancellation).ConfigureAwait(false);
    }
}
