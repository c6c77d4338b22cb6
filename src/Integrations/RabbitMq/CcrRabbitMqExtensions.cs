using Ccr;
using Ccr.Messaging;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>RabbitMQ consumers in a host.</summary>
public static class CcrRabbitMqExtensions
{
    /// <summary>
    /// Adds a <see cref="RabbitMqConsumer"/>, and its health check "ccr-consumer-QUEUE". AddCcr has to call AddInbox.
    /// The consumer begins when the host has started.
    /// </summary>
    /// <typeparam name="THandler">Is created in a new scope for each attempt, inside the transaction.</typeparam>
    /// <param name="services">The host's services.</param>
    /// <param name="options">The broker and the queue. Call it once for each queue.</param>
    public static IServiceCollection AddRabbitMqConsumer<THandler>(
        this IServiceCollection services, RabbitMqConsumerOptions options)
        where THandler : class, IRabbitMqHandler
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentNullException.ThrowIfNull(options);
        RabbitMqConsumer? consumer = null;
        services.TryAddScoped<THandler>();
        services.AddSingleton<IHostedService>(provider => new Hosted(
            consumer = new RabbitMqConsumer(
                provider.GetRequiredService<CcrRuntime>(), options,
                (message, cancel) => HandleAsync<THandler>(provider, message, cancel)),
            provider.GetService<IHostApplicationLifetime>()));
        services.AddHealthChecks().AddAsyncCheck(
            $"ccr-consumer-{options.Queue}",
            cancel => consumer?.CheckHealthAsync(new HealthCheckContext(), cancel)
                ?? Task.FromResult(HealthCheckResult.Degraded($"The consumer of {options.Queue} has not started.")));
        return services;
    }

    private static async Task HandleAsync<THandler>(
        IServiceProvider provider, ReceivedMessage message, CancellationToken cancel)
        where THandler : class, IRabbitMqHandler
    {
        AsyncServiceScope scope = provider.CreateAsyncScope();
        await using (scope.ConfigureAwait(false))
        {
            await scope.ServiceProvider.GetRequiredService<THandler>().HandleAsync(message, cancel)
                .ConfigureAwait(false);
        }
    }

    /// <summary>
    /// The consumer as a hosted service. It implements IDisposable, because a container that is disposed of
    /// synchronously rejects a service that only has DisposeAsync.
    /// </summary>
    private sealed class Hosted(RabbitMqConsumer consumer, IHostApplicationLifetime? lifetime)
        : IHostedService, IDisposable
    {
        /// <summary>
        /// Defers the start until the host has started. A later hosted service may still migrate the databases, or
        /// prepare what the handlers need.
        /// </summary>
        public Task StartAsync(CancellationToken cancellationToken)
        {
            lifetime?.ApplicationStarted.Register(() => _ = consumer.StartAsync(CancellationToken.None));
            return lifetime is null ? consumer.StartAsync(cancellationToken) : Task.CompletedTask;
        }

        public Task StopAsync(CancellationToken cancellationToken) => consumer.StopAsync(cancellationToken);

        public void Dispose() => _ = consumer.StopAsync(new CancellationToken(canceled: true));
    }
}
