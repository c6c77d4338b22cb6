namespace Ccr.Runtime.Messaging.Consuming;

/// <summary>How a <see cref="QueueConsumer{TMessage}"/> handles its messages.</summary>
public class QueueConsumerOptions
{
    internal const int ConcurrencyDefault = 1, AttemptsDefault = 5;

    private const int ConcurrencyMax = 1_000;

    /// <summary>Options for one queue.</summary>
    /// <param name="queue">The queue's name in the log and in the health report.</param>
    public QueueConsumerOptions(string queue)
    {
        ArgumentException.ThrowIfNullOrEmpty(queue);
        (Queue, Name, ErrorQueue) = (queue, queue, $"{queue}.error");
    }

    /// <summary>The queue's name.</summary>
    public string Queue { get; }

    /// <summary>The consumer's name in the inbox. The default is that of the queue.</summary>
    public string Name { get; init; }

    /// <summary>The name of the queue that keeps the messages that fail.</summary>
    public string ErrorQueue { get; init; }

    /// <summary>How many messages are handled at once, up to 1,000. The default of 1 keeps their order.</summary>
    public int Concurrency { get; init => field = CheckedConcurrency(value); } = ConcurrencyDefault;

    /// <summary>How often a handler may fail before its message goes to the error queue. The default is 5.</summary>
    public int AttemptsMax { get; init => field = CheckedAttempts(value); } = AttemptsDefault;

    /// <summary>The isolation level and the timeout of the handler's transaction.</summary>
    public CcrRunOptions? RunOptions { get; init; }

    internal static int CheckedConcurrency(int value)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(value, 1);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(value, ConcurrencyMax);
        return value;
    }

    internal static int CheckedAttempts(int value)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(value, 1);
        return value;
    }
}
