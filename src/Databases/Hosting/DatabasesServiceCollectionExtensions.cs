using Ccr.CcrManager;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Options;

namespace Ccr.Resources.Databases;

/// <summary>Adds the databases of a node to its manager.</summary>
public static class DatabasesServiceCollectionExtensions
{
    /// <summary>
    /// The managers of this host finish what is prepared for them in databases, and answer Clients and operators about
    /// these. Options come from the configuration section "Ccr" and then from <paramref name="configure"/>; call it
    /// beside AddCcrManager or AddEmbeddedCcrManager.
    /// </summary>
    public static IServiceCollection AddCcrDatabases(
        this IServiceCollection services, Action<DatabasesOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(services);
        services.TryAddEnumerable(
            ServiceDescriptor.Singleton<IValidateOptions<DatabasesOptions>, DatabasesOptionsValidator>());
        ManagerSettings.Watch<DatabasesOptions>(services).AddOptions<DatabasesOptions>()
            .Configure<IServiceProvider>((made, host) => ManagerSettings.Read(
                host, DatabasesOptions.Section, ManagerSettings.Shape, null, ManagerSettings.IsOfDatabases).Bind(made))
            .Configure(made => configure?.Invoke(made));
        return services.AddManagerCompanion(provider =>
            new NodeDatabases(provider.GetRequiredService<IOptions<DatabasesOptions>>().Value));
    }
}
