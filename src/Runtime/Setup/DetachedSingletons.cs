using Ccr.Client.Ambient;
using Microsoft.Extensions.DependencyInjection;

namespace Ccr.Runtime.Setup;

/// <summary>
/// Builds .NET's container so that it creates each singleton outside any transaction. The application's registrations
/// stay as they are, because libraries read them later.
/// </summary>
/// <param name="validates">True in Development, where the host validates the registrations.</param>
internal sealed class DetachedSingletons(bool validates) : IServiceProviderFactory<IServiceCollection>
{
    public IServiceCollection CreateBuilder(IServiceCollection services) => services;

    public IServiceProvider CreateServiceProvider(IServiceCollection containerBuilder)
    {
        if (validates)
        {
            // The container cannot look into a factory, so it validates the original registrations.
            containerBuilder.BuildServiceProvider(
                new ServiceProviderOptions { ValidateScopes = true, ValidateOnBuild = true }).Dispose();
        }

        IServiceCollection copy = new ServiceCollection();
        foreach (ServiceDescriptor service in containerBuilder)
        {
            copy.Add(Detach(service));
        }

        return copy.BuildServiceProvider(validates);
    }

    /// <summary>The container accepts no factory for an open generic type.</summary>
    private static ServiceDescriptor Detach(ServiceDescriptor service)
    {
        if (service.Lifetime != ServiceLifetime.Singleton || service.ServiceType.IsGenericTypeDefinition
            || FactoryOf(service) is not { } create)
        {
            return service;
        }

        return new ServiceDescriptor(
            service.ServiceType, service.ServiceKey, (provider, key) => Detached.Run(() => create(provider, key)),
            ServiceLifetime.Singleton);
    }

    /// <summary>
    /// Null for an instance, and for a class that asks for its key, which only the container can pass.
    /// </summary>
    private static Func<IServiceProvider, object?, object>? FactoryOf(ServiceDescriptor service) => service switch
    {
        { IsKeyedService: true, KeyedImplementationType: { } type } when !UsesKey(type) =>
            (provider, _) => ActivatorUtilities.CreateInstance(provider, type),
        { IsKeyedService: true } => service.KeyedImplementationFactory,
        { ImplementationType: { } type } => (provider, _) => ActivatorUtilities.CreateInstance(provider, type),
        { ImplementationFactory: { } factory } => (provider, _) => factory(provider),
        _ => null,
    };

    private static bool UsesKey(Type type) => type.GetConstructors().SelectMany(one => one.GetParameters())
        .SelectMany(one => one.GetCustomAttributes(inherit: false)).Any(attribute => attribute
            is ServiceKeyAttribute or FromKeyedServicesAttribute { LookupMode: ServiceKeyLookupMode.InheritKey });
}
