using Ccr;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Http;
using Microsoft.Extensions.Logging;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Puts Ccr into ASP.NET Core or a generic host.</summary>
public static class CcrServiceCollectionExtensions
{
    /// <summary>
    /// Adds a <see cref="CcrRuntime"/>, which starts before the host's other services and stops after them, and the
    /// health check "ccr". The container also gives CcrClient, CcrTransactions, and each XaDatabase with its name as
    /// the key. Settings come from the section "Ccr" and from <paramref name="configure"/>; a second call adds to the
    /// first.
    /// </summary>
    public static IServiceCollection AddCcr(this IServiceCollection services, Action<CcrBuilder>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(services);
        if (services.FirstOrDefault(one => one.ServiceType == typeof(CcrBuilder))?.ImplementationInstance
            is not CcrBuilder builder)
        {
            services.AddSingleton(builder = new CcrBuilder());
            AddParts(services);
        }

        configure?.Invoke(builder);
        return services;
    }

    private static void AddParts(IServiceCollection services)
    {
        services.AddSingleton(provider => new CcrRuntime(
            new CcrSetup(
                provider.GetRequiredService<CcrBuilder>(), provider.GetService<IConfiguration>(),
                provider.GetService<ILoggerFactory>(), provider.GetService<IHostEnvironment>()?.ApplicationName),
            provider.GetService<IHostApplicationLifetime>()));
        services.AddHostedService<CcrLifetime>();
        services.TryAddSingleton(provider => RuntimeOf(provider).Client);
        services.TryAddSingleton(provider => RuntimeOf(provider).Transactions);
        services.TryAddSingleton(provider => RuntimeOf(provider).Parts.Service ?? throw new InvalidOperationException(
            "This program is no service of Ccr: give it a name with ServeAs, or with the setting Ccr:ServeAs."));
        services.AddKeyedSingleton(KeyedService.AnyKey, (provider, name) => RuntimeOf(provider).Database($"{name}"));
        services.AddHealthChecks().AddCheck<CcrHealthCheck>("ccr", tags: ["ready"]);
        services.AddHttpClient();
        // Not by way of the runtime: that needs the loggers, and an exporter among them needs an HttpClient.
        services.AddSingleton(provider => new ServiceAddresses(
            CcrSettings.Of(provider.GetRequiredService<CcrBuilder>(), provider.GetService<IConfiguration>()).Services));
        services.AddSingleton<IHttpMessageHandlerBuilderFilter, OutgoingRequests>();
        services.AddSingleton<IStartupFilter, IncomingRequests>();
    }

    private static CcrRuntime RuntimeOf(IServiceProvider provider) => provider.GetRequiredService<CcrRuntime>();
}
