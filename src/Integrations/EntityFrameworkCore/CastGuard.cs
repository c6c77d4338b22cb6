using System.Data.Common;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using Ccr.Client;
using Ccr.Resources.Xa;
using Microsoft.EntityFrameworkCore.Diagnostics;

namespace Ccr.EntityFrameworkCore;

/// <summary>
/// Passes all events to the application's connection interceptors. If ConnectionCreated casts the joining connection to
/// the driver's class, the interceptor is called again with the driver's connection. This class is a proxy, because
/// later versions of EF Core add events.
/// </summary>
[SuppressMessage("Performance", "CA1852", Justification = "DispatchProxy derives from it.")]
internal class CastGuard : DispatchProxy
{
    private IDbConnectionInterceptor _application = null!;
    private ContextConnection _context = null!;

    public static IDbConnectionInterceptor Around(IDbConnectionInterceptor application, ContextConnection context)
    {
        IDbConnectionInterceptor proxy = Create<IDbConnectionInterceptor, CastGuard>();
        (((CastGuard)proxy)._application, ((CastGuard)proxy)._context) = (application, context);
        return proxy;
    }

    /// <inheritdoc/>
    protected override object? Invoke(MethodInfo? targetMethod, object?[]? args)
    {
        try
        {
            return targetMethod!.Invoke(_application, BindingFlags.DoNotWrapExceptions, null, args, null);
        }
        catch (InvalidCastException) when (args is [ConnectionCreatedEventData created, JoiningConnection joining]
            && EfCoreNames.Definition.ValueOf(created) is EventDefinitionBase definition)
        {
            return _context.CallWithDriver(joining, driver => _application.ConnectionCreated(With(driver), driver));

            ConnectionCreatedEventData With(DbConnection driver) => new(
                definition, (_, _) => created.ToString(), driver, created.Context,
                created.ConnectionId, created.StartTime, created.Duration);
        }
    }
}
