using Ccr.Protocol.Ber;
using Ccr.Protocol.Names;
using static Ccr.Protocol.Messages.ComponentTags;

namespace Ccr.Protocol.Messages;

/// <summary>Carries a report along one branch between two nodes, towards the root or away from it.</summary>
internal sealed record WaitNews(AtomicActionId Action, BranchId Branch, WaitReport Report) : LinkMessage
{
    private protected override int Alternative => 18;

    private protected override void WriteFields(BerWriter writer)
    {
        writer.WriteAction(C0, Action);
        writer.WriteBranch(C1, Branch);
        Report.Write(writer, C2);
    }

    internal static WaitNews Read(ref BerReader reader) =>
        new(reader.ReadAction(C0), reader.ReadBranch(C1), WaitReport.Read(ref reader, C2));
}
