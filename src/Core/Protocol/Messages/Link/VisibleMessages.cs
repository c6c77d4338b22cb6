using Ccr.Protocol.Ber;
using static Ccr.Protocol.Messages.ComponentTags;

namespace Ccr.Protocol.Messages;

/// <summary>From the superior, before C-COMMIT-RI: its caller waits for <see cref="VisibleData"/> (SEM-2).</summary>
internal sealed record AskVisibleData(long Association) : AssociationMessage(Association)
{
    private protected override int Alternative => 7;

    private protected override void WriteFields(BerWriter writer)
    {
        base.WriteFields(writer);
        int content = writer.Begin(C1);
        writer.WriteFlag(C2, true);
        writer.End(content);
    }
}

/// <summary>From the subordinate: all branches below it have committed without damage. C-COMMIT-RC follows.</summary>
internal sealed record VisibleData(long Association) : AssociationMessage(Association)
{
    private protected override int Alternative => 7;

    private protected override void WriteFields(BerWriter writer)
    {
        base.WriteFields(writer);
        int content = writer.Begin(C1);
        writer.WriteFlag(C3, true);
        writer.End(content);
    }
}
