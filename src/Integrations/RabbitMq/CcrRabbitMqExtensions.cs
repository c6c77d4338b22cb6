using Ccr;
using Ccr.Messaging;
using Ccr.Runtime.Messaging.Consuming;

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
        ErrorQueue? errors = null;
        return services.AddQueueConsumer<ReceivedMessage, THandler>(
            RabbitMqConsumerOptions.Checked(options),
            provider => new QueueSession(
                options, errors ??= new(options, provider.GetRequiredService<CcrRuntime>().Setup.Time)),
            (handler, message, cancel) => handler.HandleAsync(message, cancel));
    }
}
