using Ccr.Protocol.Ber;
using Ccr.Protocol.Names;
using static Ccr.Protocol.Messages.ComponentTags;

namespace Ccr.Protocol.Messages;

/// <summary>
/// From the subordinate: proposes the replica of a service for the transaction. From the superior: the root's choice.
/// </summary>
/// <param name="Association">The association.</param>
/// <param name="Reference">The response repeats this number.</param>
/// <param name="Server">The service.</param>
/// <param name="Node">The replica.</param>
/// <param name="Address">The address of the replica's manager, or empty if it is unknown.</param>
/// <param name="Caller">The node that calls the service.</param>
/// <param name="Failed">An earlier choice that the caller could not reach, or null.</param>
internal sealed record ReplicaData(
    long Association, long Reference, string Server, NodeName Node, string Address, NodeName Caller, NodeName? Failed)
    : AssociationMessage(Association)
{
    private protected override int Alternative => 7;

    private protected override void WriteFields(BerWriter writer)
    {
        base.WriteFields(writer);
        int content = writer.Begin(C1);
        int replica = writer.Begin(C4);
        writer.WriteInteger(C0, Reference);
        writer.WriteServerName(C1, Server);
        writer.WriteNode(C2, Node);
        writer.WriteText(C3, Address);
        writer.WriteNode(C4, Caller);
        writer.WriteOptionalNode(C5, Failed);
        writer.End(replica);
        writer.End(content);
    }

    internal static ReplicaData Read(long association, ref BerReader content)
    {
        BerReader replica = content.Enter(C4);
        ReplicaData value = new(
            association, replica.ReadNatural(C0), replica.ReadServerName(C1), replica.ReadNode(C2),
            replica.ReadText(C3), replica.ReadNode(C4), replica.ReadOptionalNode(C5));
        replica.End();
        return value;
    }
}
