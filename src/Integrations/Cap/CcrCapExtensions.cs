using Ccr.Messaging;
using DotNetCore.CAP;
using DotNetCore.CAP.Transport;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;

namespace Ccr;

/// <summary>CAP in Ccr's transactions.</summary>
public static class CcrCapExtensions
{
    /// <summary>
    /// A message that is published in a Ccr transaction is stored in that transaction. CAP sends it after the commit,
    /// and never after a rollback.
    /// </summary>
    /// <param name="options">CAP's options.</param>
    /// <param name="database">Ccr's name for the database that has CAP's tables.</param>
    public static CapOptions UseCcrTransactions(this CapOptions options, string database)
    {
        ArgumentNullException.ThrowIfNull(options);
        ArgumentException.ThrowIfNullOrEmpty(database);
        options.RegisterExtension(new Extension(database));
        return options;
    }

    /// <summary>CAP calls this extension after CAP has registered its own services.</summary>
    private sealed class Extension(string database) : ICapOptionsExtension
    {
        public void AddServices(IServiceCollection services)
        {
            MessageLibraries.NoteCap(services);
            services.AddSingleton(new CapDatabase(database))
                .AddSingleton(typeof(IPostConfigureOptions<>), typeof(StorageConnection<>));
            Decorate<IDispatcher>(services, (provider, create) =>
                new DeferringDispatcher(create(), provider.GetRequiredService<CcrRuntime>()));
            Decorate<ICapPublisher>(services, (provider, create) =>
                new JoiningPublisher(create(), create(), provider.GetRequiredService<CcrRuntime>(), database));
        }

        private static void Decorate<T>(IServiceCollection services, Func<IServiceProvider, Func<T>, T> decorate)
            where T : class
        {
            ServiceDescriptor own = services.Last(service => service.ServiceType == typeof(T));
            services.Remove(own);
            services.AddSingleton(provider => decorate(provider, () => (T)(own.ImplementationInstance
                ?? own.ImplementationFactory?.Invoke(provider)
                ?? ActivatorUtilities.CreateInstance(provider, own.ImplementationType!))));
        }
    }
}
