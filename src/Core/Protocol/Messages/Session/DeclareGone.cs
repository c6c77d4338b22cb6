using Ccr.Protocol.Ber;
using Ccr.Protocol.Names;
using static Ccr.Protocol.Messages.ComponentTags;

namespace Ccr.Protocol.Messages;

/// <summary>An operator says that a Server of this node, or another node, is lost for good (SEM-4).</summary>
internal sealed record DeclareGone(long Reference, string Name, bool IsNode, string Operator)
    : SessionMessage, IReferenceMessage
{
    private protected override int Alternative => 67;

    private protected override void WriteFields(BerWriter writer)
    {
        writer.WriteInteger(C0, Reference);
        int subject = writer.Begin(C1);
        if (IsNode)
        {
            writer.WriteNode(C1, NodeName.Parse(Name));
        }
        else
        {
            writer.WriteServerName(C0, Name);
        }

        writer.End(subject);
        writer.WriteText(C2, Operator);
    }

    internal static DeclareGone Read(ref BerReader reader)
    {
        long reference = reader.ReadNatural(C0);
        BerReader subject = reader.Enter(C1);
        bool isNode = subject.NextIs(C1);
        string name = isNode ? subject.ReadNode(C1).Value : subject.ReadServerName(C0);
        subject.End();
        return new(reference, name, isNode, reader.ReadText(C2));
    }
}
