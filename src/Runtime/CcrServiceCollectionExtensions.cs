using System.Runtime.CompilerServices;
using Ccr;
using Ccr.Client.Settings;
using Ccr.Runtime.Setup;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Puts Ccr into ASP.NET Core or a generic host.</summary>
public static class CcrServiceCollectionExtensions
{
    private const string ReadinessCheck = "ccr-ready";

    /// <summary>
    /// Adds a <see cref="CcrRuntime"/>, which starts before the host's other services and stops after them, and the
    /// health checks "ccr" and "ccr-ready". The container also gives ICcrRunner, ICcrOutbox, ICcrInbox, CcrClient,
    /// CcrTransactions, and each XaDatabase with its name as the key. Settings come from the section "Ccr" and from
    /// <paramref name="configure"/>; a second call adds to the first.
    /// </summary>
    public static IServiceCollection AddCcr(this IServiceCollection services, Action<CcrBuilder>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(services);
        if (services.FirstOrDefault(one => one.ServiceType == typeof(CcrBuilder))?.ImplementationInstance
            is not CcrBuilder builder)
        {
            StartupWarmup.Begin();
            services.AddSingleton(builder = new CcrBuilder());
            AddParts(services);
        }

        configure?.Invoke(builder);
        return services;
    }

    /// <summary>The same with the container, for a registered data source, a credential or options.</summary>
    /// <param name="services">The host's services.</param>
    /// <param name="configure">Runs once, when Ccr is first needed. It cannot resolve anything that needs Ccr.</param>
    [OverloadResolutionPriority(-1)] // null still means the other one
    public static IServiceCollection AddCcr(
        this IServiceCollection services, Action<IServiceProvider, CcrBuilder> configure)
    {
        ArgumentNullException.ThrowIfNull(configure);
        return services.AddCcr(builder => builder.Late.Add(provider => configure(provider, builder)));
    }

    /// <summary>
    /// Gives the health check "ccr-ready" more tags than "ready". AddCcr adds that check, for a readiness probe. It
    /// fails only for what is wrong with this replica alone, and asks no database.
    /// </summary>
    /// <param name="checks">The host's health checks.</param>
    /// <param name="tags">The tags by which your probe selects its checks.</param>
    public static IHealthChecksBuilder AddCcrReadiness(this IHealthChecksBuilder checks, params string[] tags)
    {
        ArgumentNullException.ThrowIfNull(checks);
        checks.Services.PostConfigure<HealthCheckServiceOptions>(all =>
            (all.Registrations.FirstOrDefault(one => one.Name == ReadinessCheck)
                ?? throw new InvalidOperationException("AddCcrReadiness needs services.AddCcr()."))
            .Tags.UnionWith(tags));
        return checks;
    }

    /// <summary>
    /// Makes the container create each singleton outside any transaction, also if the work of RunAsync is the first to
    /// need it. The loops and timers that it starts then belong to no transaction.
    /// </summary>
    /// <remarks>It sets the host's factory of the container, so do not call UseServiceProviderFactory too.</remarks>
    public static IHostApplicationBuilder CreateSingletonsOutsideTransactions(this IHostApplicationBuilder builder)
    {
        ArgumentNullException.ThrowIfNull(builder);
        builder.ConfigureContainer(new DetachedSingletons(builder.Environment.IsDevelopment()));
        return builder;
    }

    /// <inheritdoc cref="CreateSingletonsOutsideTransactions(IHostApplicationBuilder)"/>
    public static IHostBuilder CreateSingletonsOutsideTransactions(this IHostBuilder builder)
    {
        ArgumentNullException.ThrowIfNull(builder);
        return builder.UseServiceProviderFactory(
            host => new DetachedSingletons(host.HostingEnvironment.IsDevelopment()));
    }

    private static void AddParts(IServiceCollection services)
    {
        services.AddSingleton(provider =>
        {
            CcrBuilder code = provider.GetRequiredService<CcrBuilder>();
            code.Late.Run(provider);
            code.WhyDirectory = provider.GetService<NodeDirectoryRequirement>()?.Reason;
            return new CcrRuntime(
                new CcrSetup(
                    code, provider.GetService<IConfiguration>(), provider.GetService<ILoggerFactory>(),
                    provider.GetService<IHostEnvironment>()?.ApplicationName)
                { Container = provider },
                provider.GetService<IHostApplicationLifetime>());
        });
        services.AddSingleton(
            provider => new MessageLibraries(services, provider, provider.GetRequiredService<CcrBuilder>()));
        services.AddHostedService<CcrLifetime>();
        services.TryAddSingleton<ICcrRunner>(RuntimeOf);
        services.TryAddSingleton<ICcrOutbox>(provider => RuntimeOf(provider).Outbox);
        services.TryAddSingleton<ICcrInbox>(provider => RuntimeOf(provider).Inbox);
        services.TryAddSingleton(provider => RuntimeOf(provider).Client);
        services.TryAddSingleton(provider => RuntimeOf(provider).Transactions);
        services.AddSingleton(provider => RuntimeOf(provider).Host);
        services.AddKeyedSingleton(KeyedService.AnyKey, (provider, name) => RuntimeOf(provider).Database($"{name}"));
        services.AddHealthChecks().AddCheck<CcrHealthCheck>("ccr")
            .AddCheck<CcrReadinessCheck>(ReadinessCheck, tags: ["ready"]);
        services.AddSingleton(provider => ApplicationConsole.Create(provider));
        OptionalHttp.Support?.AddTo(services, provider => RuntimeOf(provider).Parts.Service, CalledServices);
    }

    /// <summary>Not by way of the runtime: that needs the loggers, and an exporter needs an HttpClient.</summary>
    private static Func<Uri?, string?>? CalledServices(IServiceProvider provider)
    {
        CcrBuilder code = provider.GetRequiredService<CcrBuilder>();
        Lazy<ServiceAddresses> called = new(() =>
            new(CcrSettings.Of(code, CcrSettings.Read(code, provider.GetService<IConfiguration>(), null)).Services));
        if (code.Late.IsPending)
        {
            return address => code.Late.IsPending ? null : called.Value.Find(address); // no transaction is that early
        }

        return called.Value.IsEmpty ? null : called.Value.Find;
    }

    private static CcrRuntime RuntimeOf(IServiceProvider provider) => provider.GetRequiredService<CcrRuntime>();
}
