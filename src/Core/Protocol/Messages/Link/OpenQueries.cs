using Ccr.Protocol.Ber;
using Ccr.Protocol.Names;
using static Ccr.Protocol.Messages.ComponentTags;

namespace Ccr.Protocol.Messages;

/// <summary>Asks a peer for its own view of open transactions. The peer does not pass the question on.</summary>
internal sealed record OpenRequest(long Reference, IReadOnlyList<AtomicActionId> Actions) : LinkMessage
{
    /// <inheritdoc cref="OpenRequest"/>
    public IReadOnlyList<AtomicActionId> Actions { get; init => field = ValueList.Of(value); } = ValueList.Of(Actions);

    private protected override int Alternative => 19;

    private protected override void WriteFields(BerWriter writer)
    {
        writer.WriteInteger(C0, Reference);
        writer.WriteActions(C1, Actions);
    }

    internal static OpenRequest Read(ref BerReader reader) => new(reader.ReadNatural(C0), reader.ReadActions(C1));
}

/// <summary>The response to <see cref="OpenRequest"/>.</summary>
internal sealed record OpenReply(long Reference, OpenView View) : LinkMessage
{
    private protected override int Alternative => 20;

    private protected override void WriteFields(BerWriter writer)
    {
        writer.WriteInteger(C0, Reference);
        View.Write(writer, C1);
    }

    internal static OpenReply Read(ref BerReader reader) => new(reader.ReadNatural(C0), OpenView.Read(ref reader, C1));
}
