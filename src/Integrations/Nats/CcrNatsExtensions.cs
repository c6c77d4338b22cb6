using Ccr.Runtime.Messaging.Consuming;
using Microsoft.Extensions.DependencyInjection;

namespace Ccr.Nats;

/// <summary>NATS consumers in a host.</summary>
public static class CcrNatsExtensions
{
    /// <summary>
    /// Adds a consumer, and its health check "ccr-consumer-STREAM.CONSUMER". AddCcr has to call AddInbox. The consumer
    /// begins when the host has started.
    /// </summary>
    /// <typeparam name="THandler">Is created in a new scope for each attempt, inside the transaction.</typeparam>
    /// <param name="services">The host's services.</param>
    /// <param name="options">The broker, the stream and its consumer. Call it once for each consumer.</param>
    public static IServiceCollection AddNatsConsumer<THandler>(
        this IServiceCollection services, NatsConsumerOptions options)
        where THandler : class, INatsHandler =>
        services.AddQueueConsumer<NatsMessage, THandler>(
            options, _ => new NatsSession(options), (handler, message, cancel) => handler.HandleAsync(message, cancel));
}
