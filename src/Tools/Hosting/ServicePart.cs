using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.DependencyInjection;

namespace Ccr.Services.Hosting;

/// <summary>One of the three services of a node, in a process of its own or beside the others.</summary>
/// <param name="name">"location": its section of the settings is Location.</param>
/// <param name="options">The options that this section sets.</param>
/// <param name="add">Adds the service to a host.</param>
internal sealed class ServicePart(
    string name,
    [DynamicallyAccessedMembers(ServiceSettings.Settings)] Type options,
    Action<IServiceCollection, ServiceSettings> add)
{
    internal string Name => name;

    internal string Section => char.ToUpperInvariant(name[0]) + name[1..];

    [DynamicallyAccessedMembers(ServiceSettings.Settings)]
    internal Type Options { get; } = options;

    internal Action<IServiceCollection, ServiceSettings> Add => add;

    /// <summary>Validates the settings in a host that is not started, and adds them to the report.</summary>
    internal Action<IServiceProvider, SettingsReport>? Describe { get; init; }
}
