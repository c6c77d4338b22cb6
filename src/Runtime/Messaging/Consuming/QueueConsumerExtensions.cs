using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;

namespace Ccr.Runtime.Messaging.Consuming;

/// <summary>Consumers of any broker in a host.</summary>
public static class QueueConsumerExtensions
{
    /// <summary>
    /// Adds a <see cref="QueueConsumer{TMessage}"/>, and its health check "ccr-consumer-QUEUE". AddCcr has to call
    /// AddInbox. The consumer begins when the host has started.
    /// </summary>
    /// <typeparam name="TMessage">What the handler gets.</typeparam>
    /// <typeparam name="THandler">Is created in a new scope for each attempt, inside the transaction.</typeparam>
    /// <param name="services">The host's services.</param>
    /// <param name="options">The queue's name, and how its messages are handled. Call it once for each queue.</param>
    /// <param name="createSession">Is called at the start, and after each session's end.</param>
    /// <param name="handle">Calls the handler.</param>
    public static IServiceCollection AddQueueConsumer<TMessage, THandler>(
        this IServiceCollection services, QueueConsumerOptions options,
        Func<IServiceProvider, IQueueSession<TMessage>> createSession,
        Func<THandler, TMessage, CancellationToken, Task> handle)
        where THandler : class
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentNullException.ThrowIfNull(options);
        ArgumentNullException.ThrowIfNull(createSession);
        ArgumentNullException.ThrowIfNull(handle);
        QueueConsumer<TMessage>? consumer = null;
        services.TryAddScoped<THandler>();
        services.AddSingleton<IHostedService>(provider => new Hosted(
            consumer = new(
                provider.GetRequiredService<CcrRuntime>(), options, () => createSession(provider),
                (message, cancel) => HandleAsync(provider, message, cancel)),
            provider.GetService<IHostApplicationLifetime>()));
        services.AddHealthChecks().AddAsyncCheck(
            $"ccr-consumer-{options.Queue}",
            cancel => consumer?.CheckHealthAsync(new HealthCheckContext(), cancel)
                ?? Task.FromResult(HealthCheckResult.Degraded($"The consumer of {options.Queue} has not started.")));
        return services;

        async Task HandleAsync(IServiceProvider provider, TMessage message, CancellationToken cancel)
        {
            AsyncServiceScope scope = provider.CreateAsyncScope();
            await using (scope.ConfigureAwait(false))
            {
                await handle(scope.ServiceProvider.GetRequiredService<THandler>(), message, cancel)
                    .ConfigureAwait(false);
            }
        }
    }

    /// <summary>
    /// The consumer as a hosted service. It implements IDisposable, because a container that is disposed of
    /// synchronously rejects a service that only has DisposeAsync.
    /// </summary>
    private sealed class Hosted(IHostedService consumer, IHostApplicationLifetime? lifetime)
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
