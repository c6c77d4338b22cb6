using Ccr.Runtime.Messaging.Consuming;
using RabbitMQ.Client;

namespace Ccr.Messaging;

/// <summary>What a <see cref="RabbitMqConsumer"/> reads, and how.</summary>
public sealed class RabbitMqConsumerOptions
{
    /// <summary>Options for a queue that exists, or will.</summary>
    /// <param name="broker">An address such as amqp://user:password@host:5672/vhost, or amqps://.</param>
    /// <param name="queue">The queue's name.</param>
    public RabbitMqConsumerOptions(Uri broker, string queue)
        : this(BrokerConnection.FactoryOf(broker), queue)
    {
    }

    /// <summary>Options with the connection settings of a factory, such as a client certificate.</summary>
    public RabbitMqConsumerOptions(IConnectionFactory factory, string queue)
    {
        ArgumentNullException.ThrowIfNull(factory);
        ArgumentException.ThrowIfNullOrEmpty(queue);
        (Factory, Queue, Name, ErrorQueue) = (factory, queue, queue, ParkedMessages.ErrorQueueOf(queue));
    }

    /// <summary>The queue's name.</summary>
    public string Queue { get; }

    /// <summary>The consumer's name in the inbox. The default is that of the queue.</summary>
    public string Name { get; init; }

    /// <summary>Keeps the messages that fail. It is created if it is missing. The default is "QUEUE.error".</summary>
    public string ErrorQueue { get; init; }

    /// <summary>How many messages are handled at once, up to 1,000. The default of 1 keeps their order.</summary>
    public int Concurrency { get; init => field = QueueConsumerOptions.CheckedConcurrency(value); } =
        QueueConsumerOptions.ConcurrencyDefault;

    /// <summary>How often a handler may fail before its message goes to the error queue. The default is 5.</summary>
    public int AttemptsMax { get; init => field = QueueConsumerOptions.CheckedAttempts(value); } =
        QueueConsumerOptions.AttemptsDefault;

    /// <summary>The isolation level and the timeout of the handler's transaction.</summary>
    public CcrRunOptions? RunOptions { get; init; }

    /// <summary>Finds the ID of a message, for publishers that do not set the property message_id.</summary>
    public Func<ReceivedMessage, string?>? IdOf { get; init; }

    internal IConnectionFactory Factory { get; }

    /// <summary>Checks the options, and returns those that every broker has.</summary>
    internal static QueueConsumerOptions Checked(RabbitMqConsumerOptions options) =>
        string.IsNullOrEmpty(options.ErrorQueue) || options.ErrorQueue == options.Queue
            ? throw new ArgumentException("The error queue needs a name of its own.", nameof(options))
            : new(options.Queue)
            {
                Name = options.Name,
                ErrorQueue = options.ErrorQueue,
                Concurrency = options.Concurrency,
                AttemptsMax = options.AttemptsMax,
                RunOptions = options.RunOptions,
            };
}
