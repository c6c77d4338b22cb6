using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Ccr.Client.Settings;

/// <summary>
/// The part of Ccr.Http that CcrRuntime uses, if the program has that package. Neither assembly references the other,
/// because Ccr.Http needs ASP.NET Core, and CcrRuntime needs a manager and drivers (docs/internals/adr/0020).
/// </summary>
internal interface IHttpSupport
{
    /// <summary>The configuration section of a service.</summary>
    const string Section = "CcrService";

    /// <summary>The settings that <see cref="Section"/> may contain.</summary>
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

    /// <summary>
    /// Starts the program's service. The task Registered completes when the manager has registered the service.
    /// </summary>
    /// <param name="name">The name of the service.</param>
    /// <param name="node">The directory of the service's node.</param>
    /// <param name="network">The embedded manager's network. Null if the node is a separate process.</param>
    /// <param name="client">The application's client.</param>
    /// <param name="bind">Binds <see cref="Section"/> to the service's options.</param>
    /// <param name="loggers">For the service's log.</param>
    /// <param name="cancellation">Cancels the start.</param>
    Task<(IAsyncDisposable Service, Task Registered)> ServeAsync(
        string name, string node, IServiceNetwork? network, CcrClient client, Action<object> bind,
        ILoggerFactory loggers, CancellationToken cancellation);

    /// <summary>Sends a discovery request to a service's address, to find one of its replicas.</summary>
    /// <param name="container">The host's services, for its HTTP clients; null without a host.</param>
    /// <param name="service">The name of the service.</param>
    /// <param name="address">The service's base address.</param>
    /// <param name="isUrgent">True if a transaction is waiting for the result.</param>
    /// <param name="cancellation">Cancels the request.</param>
    /// <exception cref="IOException">No replica has responded.</exception>
    Task<string> DiscoverAsync(
        IServiceProvider? container, string service, string address, bool isUrgent, CancellationToken cancellation);
}
