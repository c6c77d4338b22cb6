using Ccr.Client;
using Ccr.Client.Ambient;
using Ccr.Wolverine;
using Wolverine;
using Wolverine.Runtime;

namespace Ccr.Messaging;

/// <summary>
/// Enlists a bus in the current Ccr transaction when it publishes. Wolverine calls its rules for every message, just
/// before it chooses between the bus's outbox and sending at once.
/// </summary>
internal sealed class PublishRule(string database) : IEnvelopeRule
{
    public string Database => database;

    public void Modify(Envelope envelope)
    {
    }

    public void ApplyCorrelation(IMessageContext originator, Envelope outgoing)
    {
        if (originator is not MessageBus bus)
        {
            return;
        }

        WorkPlace place = TransactionContext.Locate();
        object? current = place is not WorkPlace.InRequest && place.Scope is { } scope ? scope : place.Join()?.Identity;
        if (current is not null)
        {
            DurableEndpoints.ThrowIfOnlyListener(bus, outgoing);
        }

        if (bus.Transaction is TransactionOutbox enlisted && enlisted.TryAdd(current, outgoing))
        {
            return;
        }

        TransactionOutbox.Detach(bus);
        if (current is not null)
        {
            TransactionOutbox.Attach(bus, database, current, outgoing);
        }
    }
}
