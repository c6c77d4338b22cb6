using NATS.Client.JetStream.Models;

namespace Ccr.Nats;

/// <summary>Refuses the settings of a JetStream consumer that could lose or reorder messages.</summary>
internal static class ConsumerRules
{
    /// <exception cref="IOException">Names the setting and its remedy.</exception>
    public static void Check(ConsumerInfo consumer, bool keepsOrder)
    {
        string? why = consumer.Config switch
        {
            { DeliverSubject.Length: > 0 } => "is a push consumer. Replace it by a pull consumer.",
            { AckPolicy: not ConsumerConfigAckPolicy.Explicit } =>
                "could drop messages that were not handled. Replace it by one whose AckPolicy is Explicit.",
            { MaxDeliver: > 0 } =>
                "would drop a message after outages or restarts. Set its MaxDeliver to -1. Ccr parks failing messages.",
            { HeadersOnly: true } => "delivers no bodies. Turn its HeadersOnly off.",
            { InactiveThreshold.Ticks: > 0 } =>
                "would be deleted during an outage. Replace it by a durable one without an InactiveThreshold.",
            { MaxAckPending: not 1 } when keepsOrder =>
                "would reorder messages after a crash. Set its MaxAckPending to 1. If the order does not matter, set "
                + "Ccr's Concurrency above 1 instead.",
            _ => null,
        };
        if (why is not null)
        {
            throw new IOException($"The consumer {consumer.Name} of the stream {consumer.StreamName} {why}");
        }
    }
}
