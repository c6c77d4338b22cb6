using Ccr.Client.Settings;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Http;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace Ccr.Http;

/// <summary>Propagates transactions from an HTTP client to an HTTP service.</summary>
public static class CcrHttpExtensions
{
    /// <summary>
    /// Makes this application a Server of its node, which requests of other nodes' transactions can join.
    /// </summary>
    public static IServiceCollection AddCcrService(
        this IServiceCollection services, Action<CcrServiceOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(services);
        services.TryAddSingleton(TimeProvider.System);
        services.AddSingleton<IOptionsChangeTokenSource<CcrServiceOptions>>(provider =>
            new ConfigurationChangeTokenSource<CcrServiceOptions>(provider.GetRequiredService<IConfiguration>()));
        services.AddOptions<CcrServiceOptions>().Configure<IServiceProvider>((options, provider) =>
        {
            const string Section = CcrServiceOptions.Section;
            SettingsReader reader = new(
                provider.GetRequiredService<IConfiguration>().GetSection(Section).AsEnumerable(),
                SettingShape.Of(typeof(CcrServiceOptions)).At(Section));
            reader.Report(provider.GetService<ILogger<CcrService>>());
            new ConfigurationBuilder().AddInMemoryCollection(reader.Values).Build().GetSection(Section).Bind(options);
            configure?.Invoke(options);
        });
        services.AddSingleton<CcrService>();
        services.AddSingleton<IHostedService>(provider => provider.GetRequiredService<CcrService>());
        services.TryAddEnumerable(ServiceDescriptor.Singleton<IStartupFilter, ResponseMarker.StartupFilter>());
        CacheBypass.AddTo(services);
        ActionErrors.AddTo(services);
        return services;
    }

    /// <summary>Requests with the header ccr-action work in its branch; put it before what does the work.</summary>
    public static IApplicationBuilder UseCcrActions(this IApplicationBuilder app) =>
        app.UseMiddleware<CcrActionMiddleware>();

    /// <summary>
    /// Requests of this HttpClient are sent within the caller's transaction. The handler comes first among the client's
    /// handlers, so a request that another handler retries is executed once.
    /// </summary>
    /// <param name="builder">The client's builder.</param>
    /// <param name="server">The service's name as a Server: "osaka.billing".</param>
    public static IHttpClientBuilder AddCcrActions(this IHttpClientBuilder builder, string server)
    {
        ArgumentNullException.ThrowIfNull(builder);
        builder.Services.TryAddEnumerable(
            ServiceDescriptor.Singleton<IHttpMessageHandlerBuilderFilter, HandlerOrder>());
        return builder.AddHttpMessageHandler(() => new CcrActionHandler(server));
    }
}
