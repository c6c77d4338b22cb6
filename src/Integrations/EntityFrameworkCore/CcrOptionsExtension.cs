using System.Collections.Concurrent;
using System.Data.Common;
using System.Runtime.CompilerServices;
using Ccr.EntityFrameworkCore.Runs;
using Ccr.Resources.Xa;
using Microsoft.EntityFrameworkCore.Diagnostics;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Migrations;
using Microsoft.EntityFrameworkCore.Storage;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;

namespace Ccr.EntityFrameworkCore;

/// <summary>Wraps the provider's services for the connection, for creating the database, and for retries.</summary>
internal sealed class CcrOptionsExtension(XaDatabase database) : IDbContextOptionsExtension
{
    private static readonly ConditionalWeakTable<XaDatabase, CcrOptionsExtension> Known = [];

    private readonly ConcurrentDictionary<string, bool> _warnings = new();

    public XaDatabase Database => Source.Database;

    /// <summary>
    /// The connection that UseCcr puts into the options. No context opens it. If the options no longer have it, a later
    /// call has chosen another database.
    /// </summary>
    public DbConnection Placeholder { get; } = JoiningDataSource.Of(database).CreateConnection();

    public JoiningDataSource Source { get; } = JoiningDataSource.Of(database);

    /// <summary>True if the provider was given another database, user or session setting before UseCcr.</summary>
    public bool ReplacesAnother { get; private init; }

    /// <inheritdoc/>
    public DbContextOptionsExtensionInfo Info => field ??= new ExtensionInfo(this);

    private CcrOptionsExtension Replacing => field ??= new(Database) { ReplacesAnother = true };

    /// <summary>Returns a cached extension, because AddDbContext builds its options for each request.</summary>
    public static CcrOptionsExtension For(
        XaDatabase database, RelationalOptionsExtension provider, IDbContextOptions options)
    {
        CcrOptionsExtension cached = Known.GetValue(database, static one => new(one));
        DbDataSource? source = ContextConnection.SourceIn(provider);
        string? earlier = source?.ConnectionString ?? Resolve(provider.ConnectionString, options)
            ?? (provider.Connection == options.FindExtension<CcrOptionsExtension>()?.Placeholder
                ? null
                : provider.Connection?.ConnectionString);
        try
        {
            return string.IsNullOrWhiteSpace(earlier) || (cached.Source.Find(earlier) == cached.Source
                && !ProviderDataSource.LosesInitializer(source, cached.Source))
                ? cached
                : cached.Replacing;
        }
        catch (ArgumentException)
        {
            return cached; // the driver cannot parse the string, so it names no other database
        }
    }

    public bool IsFirst(string warning) => _warnings.TryAdd(warning, true);

    /// <summary>
    /// Registers the wrappers. Contexts of different databases share the services, so these read the options of each
    /// context.
    /// </summary>
    public void ApplyServices(IServiceCollection services)
    {
        ContextTracker.AddTo(services);
        services.AddScoped<ContextRuns>();
        services.Insert(0, ServiceDescriptor.Scoped<IResettableService>(RunsOf)); // while the context can be used
        BranchAwareConnection.AddTo(services);
        services.AddScoped<ContextConnection>();
        services.AddScoped<IResettableService>(static context => context.GetRequiredService<ContextConnection>());
        Wrap<IInterceptors>(services, static (context, interceptors) => new ContextInterceptors(context, interceptors));
        Wrap<IRelationalConnection>(services, static (context, connection) =>
            context.GetRequiredService<ContextConnection>().Attach(connection));
        Wrap<IRelationalDatabaseCreator>(
            services, static (context, creator) => new DriverDatabaseCreator(context, creator, Of(context)));
        Wrap<IExecutionStrategyFactory>(services, static (context, factory) =>
            new RetryingStrategy.Factory(factory, context.GetRequiredService<IDbContextOptions>(), RunsOf(context)));
        Wrap<IExecutionStrategy>(services, static (context, own) => RetryingStrategy.WrapIfOwn(own, RunsOf(context)));
        Wrap<IDbContextLogger>(services, static (context, logger) => new DisposalListener(logger, RunsOf(context)));
        Wrap<IMigrator>(services, static (context, migrator) => MigratorOutsideRun.Around(migrator, RunsOf(context)));
    }

    /// <inheritdoc/>
    public void Validate(IDbContextOptions options)
    {
        if (options.FindExtension<CoreOptionsExtension>()?.InternalServiceProvider is not null)
        {
            throw new InvalidOperationException(
                "UseCcr adds services to EF Core, which UseInternalServiceProvider prevents: remove that call.");
        }
    }

    /// <summary>EF Core looks a string of the form Name=KEY up in the configuration.</summary>
    private static string? Resolve(string? text, IDbContextOptions options) =>
        text?.Split('=', StringSplitOptions.TrimEntries) is [string keyword, string key]
        && keyword.Equals("Name", StringComparison.OrdinalIgnoreCase)
        && options.FindExtension<CoreOptionsExtension>()?.ApplicationServiceProvider?.GetService<IConfiguration>()
            is { } configuration
            ? configuration[key] ?? configuration.GetConnectionString(key)
            : text;

    private static CcrOptionsExtension Of(IServiceProvider context) =>
        context.GetRequiredService<IDbContextOptions>().FindExtension<CcrOptionsExtension>()!;

    private static ContextRuns RunsOf(IServiceProvider context) => context.GetRequiredService<ContextRuns>();

    private static void Wrap<T>(IServiceCollection services, Func<IServiceProvider, T, T> wrap)
        where T : class
    {
        ServiceDescriptor original = services.Last(service => service.ServiceType == typeof(T));
        ObjectFactory? factory =
            original.ImplementationType is { } type ? ActivatorUtilities.CreateFactory(type, []) : null;
        services[services.IndexOf(original)] = ServiceDescriptor.Scoped(context =>
            wrap(context, (T)(factory?.Invoke(context, null) ?? original.ImplementationFactory!(context))));
    }

    private sealed class ExtensionInfo(CcrOptionsExtension extension) : DbContextOptionsExtensionInfo(extension)
    {
        public override bool IsDatabaseProvider => false;

        public override string LogFragment => $"Ccr={extension.Database.Name} ";

        public override int GetServiceProviderHashCode() => 0;

        public override bool ShouldUseSameServiceProvider(DbContextOptionsExtensionInfo other) =>
            other is ExtensionInfo;

        public override void PopulateDebugInfo(IDictionary<string, string> debugInfo) => debugInfo["Ccr"] = "1";
    }
}
