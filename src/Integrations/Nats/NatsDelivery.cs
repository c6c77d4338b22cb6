using Ccr.Runtime.Messaging.Consuming;
using NATS.Client.JetStream;

namespace Ccr.Nats;

/// <summary>A delivered message that is not yet acknowledged.</summary>
internal sealed class NatsDelivery(
    NatsMessage message, StreamEntry entry, INatsJSMsg<byte[]> got, Puller source, ErrorStream errors)
    : QueueDelivery<NatsMessage>(message.Id, message)
{
    public override bool IsRedelivered => got.Metadata?.NumDelivered != 1;

    public override IReadOnlyDictionary<string, string> Headers => Message.Headers;

    public override Task AcknowledgeAsync() => source.AcknowledgeAsync(got);

    public override Task ParkAsync(string reason, CancellationToken cancellationToken) =>
        errors.ParkAsync(entry, reason, cancellationToken);
}
