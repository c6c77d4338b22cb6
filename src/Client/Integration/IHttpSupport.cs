using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Ccr.Client.Settings;

/// <summary>
/// What CcrRuntime uses of Ccr.Http, if the program has that package. Neither references the other: Ccr.Http needs
/// ASP.NET Core, and CcrRuntime needs a manager and drivers (docs/adr/0020).
/// </summary>
internal interface IHttpSupport
{
    /// <summary>The configuration section of a service.</summary>
    const string Section = "CcrService";

    /// <summary>The settings of that section.</summary>
    SettingShape ShapeOf(bool serves);

    /// <summary>Makes the host's HTTP clients and its request pipeline carry transactions.</summary>
    /// <param name="services">The host's services.</param>
    /// <param name="running">Gives the service that <see cref="ServeAsync"/> has started, or null.</param>
    /// <param name="called">Gives a lookup of a request's service, or null if the program calls no services.</param>
    void AddTo(
        IServiceCollection services, Func<IServiceProvider, IAsyncDisposable?> running,
        Func<IServiceProvider, Func<Uri?, string?>?> called);

    /// <summary>Returns a function that gives the route of the current request, or null.</summary>
    Func<string?>? RouteOf(IServiceProvider container);

    /// <summary>Starts the program's service. The inner task ends when the manager has registered it.</summary>
    /// <param name="name">The name of the service.</param>
    /// <param name="node">The directory of its node.</param>
    /// <param name="network">Null where the node is a separate process.</param>
    /// <param name="bind">Binds <see cref="Section"/> to the service's options.</param>
    /// <param name="loggers">For the service's log.</param>
    /// <param name="cancellation">Cancels the start.</param>
    Task<(IAsyncDisposable Service, Task Registered)> ServeAsync(
        string name, string node, IServiceNetwork? network, Action<object> bind, ILoggerFactory loggers,
        CancellationToken cancellation);

    /// <summary>Asks at a service's address for one of its replicas.</summary>
    /// <param name="container">The host's services, for its HTTP clients; null without a host.</param>
    /// <param name="service">The name of the service.</param>
    /// <param name="address">Its base address.</param>
    /// <param name="isUrgent">A transaction waits for it.</param>
    /// <param name="cancellation">Cancels the request.</param>
    /// <exception cref="IOException">No replica has responded.</exception>
    Task<string> DiscoverAsync(
        IServiceProvider? container, string service, string address, bool isUrgent, CancellationToken cancellation);
}
