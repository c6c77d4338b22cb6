using Ccr.Protocol.Ber;
using Ccr.Protocol.Names;
using static Ccr.Protocol.Messages.ComponentTags;

namespace Ccr.Protocol.Messages;

/// <summary>Requests a view of open transactions: an operator from a manager, or a manager from a Server.</summary>
/// <param name="Reference">The request's number.</param>
/// <param name="Node">The peer that the manager is to ask. Null for the receiver itself.</param>
/// <param name="Actions">The transactions. If there is none, a Server reports the locks that others failed on.</param>
internal sealed record AskOpen(long Reference, NodeName? Node, IReadOnlyList<AtomicActionId> Actions)
    : SessionMessage, IReferenceMessage
{
    /// <inheritdoc cref="AskOpen"/>
    public IReadOnlyList<AtomicActionId> Actions { get; init => field = ValueList.Of(value); } = ValueList.Of(Actions);

    private protected override int Alternative => 62;

    private protected override void WriteFields(BerWriter writer)
    {
        writer.WriteInteger(C0, Reference);
        writer.WriteOptionalNode(C1, Node);
        writer.WriteActions(C2, Actions);
    }

    internal static AskOpen Read(ref BerReader reader) =>
        new(reader.ReadNatural(C0), reader.ReadOptionalNode(C1), reader.ReadActions(C2));
}

/// <summary>The response to <see cref="AskOpen"/>.</summary>
internal sealed record OpenReport(long Reference, OpenView View) : SessionMessage, IReferenceMessage
{
    private protected override int Alternative => 63;

    private protected override void WriteFields(BerWriter writer)
    {
        writer.WriteInteger(C0, Reference);
        View.Write(writer, C1);
    }

    internal static OpenReport Read(ref BerReader reader) => new(reader.ReadNatural(C0), OpenView.Read(ref reader, C1));
}

/// <summary>An operator's order to roll back a transaction that has not voted at this node.</summary>
internal sealed record RollBackOpen(long Reference, AtomicActionId Action, string Operator)
    : SessionMessage, IActionMessage, IReferenceMessage
{
    private protected override int Alternative => 66;

    private protected override void WriteFields(BerWriter writer)
    {
        writer.WriteInteger(C0, Reference);
        writer.WriteAction(C1, Action);
        writer.WriteClipped(C2, Operator);
    }

    internal static RollBackOpen Read(ref BerReader reader) =>
        new(reader.ReadNatural(C0), reader.ReadAction(C1), reader.ReadText(C2));
}
