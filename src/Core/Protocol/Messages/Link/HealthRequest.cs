using Ccr.Protocol.Ber;
using static Ccr.Protocol.Messages.ComponentTags;

namespace Ccr.Protocol.Messages;

/// <summary>Requests a peer's own health report, for an operator.</summary>
internal sealed record HealthRequest(long Reference) : LinkMessage
{
    private protected override int Alternative => 21;

    private protected override void WriteFields(BerWriter writer) => writer.WriteInteger(C0, Reference);

    internal static HealthRequest Read(ref BerReader reader) => new(reader.ReadNatural(C0));
}

/// <summary>The response to <see cref="HealthRequest"/>. The report has the request's reference.</summary>
internal sealed record HealthReply(NodeHealth Report) : LinkMessage
{
    private protected override int Alternative => 22;

    private protected override void WriteFields(BerWriter writer) => Report.WriteReport(writer);

    internal static HealthReply Read(ref BerReader reader) => new(NodeHealth.Read(ref reader));
}
