using Ccr.Runtime.Messaging.Consuming;
using NATS.Client.Core;

namespace Ccr.Nats;

/// <summary>
/// What a <see cref="NatsConsumer"/> reads, and how. The queue's name is "STREAM.CONSUMER". The error queue is a
/// stream, by default "STREAM-CONSUMER-error".
/// </summary>
public sealed class NatsConsumerOptions : QueueConsumerOptions
{
    /// <summary>Options for a durable pull consumer that exists, or will.</summary>
    /// <param name="broker">An address such as nats://user:password@host:4222, or tls://.</param>
    /// <param name="stream">The stream's name.</param>
    /// <param name="consumer">The name of the stream's consumer.</param>
    public NatsConsumerOptions(Uri broker, string stream, string consumer)
        : this(NatsLink.SettingsOf(broker), stream, consumer)
    {
    }

    /// <summary>Options with the client's settings, such as a credentials file or several servers.</summary>
    public NatsConsumerOptions(NatsOpts settings, string stream, string consumer)
        : base($"{Checked(stream, nameof(stream))}.{Checked(consumer, nameof(consumer))}")
    {
        ArgumentNullException.ThrowIfNull(settings);
        (Settings, Stream, Consumer, ErrorQueue) = (settings, stream, consumer, $"{stream}-{consumer}-error");
    }

    internal NatsOpts Settings { get; }

    internal string Stream { get; }

    internal string Consumer { get; }

    private static string Checked(string name, string parameter)
    {
        ArgumentException.ThrowIfNullOrEmpty(name, parameter);
        return name.Any(one => char.IsWhiteSpace(one) || one is '.' or '*' or '>')
            ? throw new ArgumentException(
                $"Give the {parameter}'s name, and no subject. A name has no dot, wildcard or white space.", parameter)
            : name;
    }
}
