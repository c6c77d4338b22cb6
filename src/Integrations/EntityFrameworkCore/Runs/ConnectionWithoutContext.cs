using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using Microsoft.EntityFrameworkCore.Storage;

namespace Ccr.EntityFrameworkCore.Runs;

/// <summary>
/// A connection service that has only an ID. EF Core takes the context of an event from that service.
/// </summary>
[SuppressMessage("Performance", "CA1852", Justification = "DispatchProxy derives from it.")]
internal class ConnectionWithoutContext : DispatchProxy
{
    private Guid _id;

    public static IRelationalConnection For(IRelationalConnection connection)
    {
        IRelationalConnection proxy = Create<IRelationalConnection, ConnectionWithoutContext>();
        ((ConnectionWithoutContext)proxy)._id = connection.ConnectionId;
        return proxy;
    }

    /// <inheritdoc/>
    protected override object? Invoke(MethodInfo? targetMethod, object?[]? args) =>
        targetMethod!.ReturnType == typeof(Guid) ? _id : null;
}
