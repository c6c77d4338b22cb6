using Ccr.Cap;
using Ccr.Messaging;
using DotNetCore.CAP;
using DotNetCore.CAP.Transport;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using CapSender = DotNetCore.CAP.Internal.IMessageSender;

namespace Ccr;

/// <summary>CAP in Ccr's transactions.</summary>
public static class CcrCapExtensions
{
    /// <summary>
    /// A message that is published in a Ccr transaction is stored in that transaction. CAP sends it after the commit,
    /// and never after a rollback. With CAP's transport for RabbitMQ, a message counts as sent when the broker has
    /// confirmed it.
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
                new DeferringDispatcher(create(provider), provider.GetRequiredService<CcrRuntime>()));
            Decorate<ICapPublisher>(services, (provider, create) => new JoiningPublisher(
                create(provider), create(provider), provider.GetRequiredService<CcrRuntime>(), database));

            // A later extension may still add the transport, so it is replaced when CAP's sender asks for it.
            Decorate<CapSender>(services, (provider, create) => create(ConfirmingTransport.ReplaceIn(provider)));
        }

        private static void Decorate<T>(
            IServiceCollection services, Func<IServiceProvider, Func<IServiceProvider, T>, T> decorate)
            where T : class
        {
            ServiceDescriptor own = services.Last(service => service.ServiceType == typeof(T));
            services.Remove(own);
            services.AddSingleton(provider => decorate(provider, source => (T)(own.ImplementationInstance
                ?? own.ImplementationFactory?.Invoke(source)
                ?? ActivatorUtilities.CreateInstance(source, own.ImplementationType!))));
        }
    }
}
