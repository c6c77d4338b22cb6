using Ccr.Protocol.Ber;
using Ccr.Protocol.Names;
using static Ccr.Protocol.Messages.ComponentTags;

namespace Ccr.Protocol.Messages;

/// <summary>
/// An operator makes a node reject new transactions, or accept them again. The manager forwards the message, with
/// reference 0, to Clients that have requested that.
/// </summary>
internal sealed record DrainNode(long Reference, bool Drains, string Operator) : SessionMessage, IReferenceMessage
{
    private protected override int Alternative => 56;

    private protected override void WriteFields(BerWriter writer)
    {
        writer.WriteInteger(C0, Reference);
        writer.WriteBoolean(C1, Drains);
        writer.WriteText(C2, Operator);
    }

    internal static DrainNode Read(ref BerReader reader) =>
        new(reader.ReadNatural(C0), reader.ReadBoolean(C1), reader.ReadText(C2));
}

/// <summary>An operator makes a node forget a peer that will not come back.</summary>
internal sealed record RetirePeer(long Reference, NodeName Node, string Operator) : SessionMessage, IReferenceMessage
{
    private protected override int Alternative => 57;

    private protected override void WriteFields(BerWriter writer)
    {
        writer.WriteInteger(C0, Reference);
        writer.WriteNode(C1, Node);
        writer.WriteText(C2, Operator);
    }

    internal static RetirePeer Read(ref BerReader reader) =>
        new(reader.ReadNatural(C0), reader.ReadNode(C1), reader.ReadText(C2));
}
