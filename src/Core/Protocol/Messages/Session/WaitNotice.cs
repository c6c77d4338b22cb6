using Ccr.Protocol.Ber;
using Ccr.Protocol.Names;
using static Ccr.Protocol.Messages.ComponentTags;

namespace Ccr.Protocol.Messages;

/// <summary>Carries a report between a manager and a Server's branch, or the Client if there is no branch.</summary>
internal sealed record WaitNotice(AtomicActionId Action, BranchId? Branch, WaitReport Report) : SessionMessage
{
    private protected override int Alternative => 61;

    private protected override void WriteFields(BerWriter writer)
    {
        writer.WriteAction(C0, Action);
        writer.WriteOptionalBranch(C1, Branch);
        Report.Write(writer, C2);
    }

    internal static WaitNotice Read(ref BerReader reader) =>
        new(reader.ReadAction(C0), reader.ReadOptionalBranch(C1), WaitReport.Read(ref reader, C2));
}
