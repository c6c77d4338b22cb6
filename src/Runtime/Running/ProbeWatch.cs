using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace Ccr;

/// <summary>
/// Warns once if a probe selects the check "ccr" by its tag "ready". That check fails on all replicas while a database
/// is down. The check keeps the tag because released programs may rely on it.
/// </summary>
internal sealed partial class ProbeWatch(HealthCheckService inner, IServiceProvider provider) : HealthCheckService
{
    public const string Check = "ccr", Tag = "ready";

    private readonly HealthCheckRegistration? _tagged =
        provider.GetRequiredService<IOptions<HealthCheckServiceOptions>>().Value.Registrations
            .FirstOrDefault(one => one.Name == Check && one.Tags.Contains(Tag));

    private int _hasWarned;

    /// <summary>Wraps the framework's HealthCheckService. A program's own implementation is not wrapped.</summary>
    public static void AddTo(IServiceCollection services)
    {
        if (services.Last(one => one.ServiceType == typeof(HealthCheckService)).ImplementationType is { } type
            && type.Assembly == typeof(HealthCheckService).Assembly)
        {
            services.Replace(ServiceDescriptor.Singleton<HealthCheckService>(provider =>
                new ProbeWatch((HealthCheckService)ActivatorUtilities.CreateInstance(provider, type), provider)));
        }
    }

    public override Task<HealthReport> CheckHealthAsync(
        Func<HealthCheckRegistration, bool>? predicate, CancellationToken cancellationToken = default)
    {
        if (predicate is not null && _tagged is { } check && _hasWarned == 0 && predicate(check)
            && !predicate(new(Check, check.Factory, check.FailureStatus, check.Tags.Except([Tag])))
            && Interlocked.Exchange(ref _hasWarned, 1) == 0)
        {
            ProbeSelectsCcr(provider.GetRequiredService<ILoggerFactory>().CreateLogger("Ccr"));
        }

        return inner.CheckHealthAsync(predicate, cancellationToken);
    }

    /// <summary>A probe selects the check <c>ccr</c> by its tag <c>ready</c>.</summary>
    /// <remarks>Call <c>AddCcrReadiness("ready")</c>. Do not wait for an outage of a database to show it.</remarks>
    [LoggerMessage(1216, LogLevel.Warning,
        "A probe selects the health check ccr by its tag 'ready'. That check fails on all replicas while a database is "
        + "down. Call AddHealthChecks().AddCcrReadiness(\"ready\"), which moves the tag to the check ccr-ready.")]
    private static partial void ProbeSelectsCcr(ILogger logger);
}
