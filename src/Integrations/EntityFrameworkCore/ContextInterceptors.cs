using Microsoft.EntityFrameworkCore.Diagnostics;
using Microsoft.Extensions.DependencyInjection;

namespace Ccr.EntityFrameworkCore;

/// <summary>
/// Puts <see cref="ContextConnection"/> after the application's connection interceptors. An ordinary context has no
/// such interceptor, and Ccr adds none, because EF Core then skips the connection events.
/// </summary>
internal sealed class ContextInterceptors(IServiceProvider context, IInterceptors application) : IInterceptors
{
    private IInterceptor? _connectionInterceptor;
    private bool _isResolved;

    /// <inheritdoc/>
    public TInterceptor? Aggregate<TInterceptor>()
        where TInterceptor : class, IInterceptor
    {
        if (typeof(TInterceptor) != typeof(IDbConnectionInterceptor))
        {
            return application.Aggregate<TInterceptor>();
        }

        if (!_isResolved)
        {
            ContextConnection own = context.GetRequiredService<ContextConnection>();
            _connectionInterceptor = application.Aggregate<IDbConnectionInterceptor>() is { } others
                ? Chain(CastGuard.Around(others, own), own)
                : own.HasLaterChoice ? own
                : null;
            _isResolved = true;
        }

        return (TInterceptor?)_connectionInterceptor;
    }

    /// <summary>Combines interceptors with a new aggregator, because an aggregator caches its first result.</summary>
    private IInterceptor? Chain(params IInterceptor[] interceptors)
    {
        Type aggregator = context.GetServices<IInterceptorAggregator>()
            .Last(one => one.InterceptorType == typeof(IDbConnectionInterceptor)).GetType();
        return ((IInterceptorAggregator)Activator.CreateInstance(aggregator)!).AggregateInterceptors(interceptors);
    }
}
