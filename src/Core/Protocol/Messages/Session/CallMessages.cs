using Ccr.Core.Protocol.Messages.Link;
using Ccr.Protocol.Ber;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using static Ccr.Protocol.Messages.ComponentTags;

namespace Ccr.Core.Protocol.Messages.Session;

internal enum OfferStep
{
    /// <summary>Asks the one service for its vote, and offers the Client's database as the decider.</summary>
    Offer,

    /// <summary>That database cannot write the decision, so the logs have to.</summary>
    Withdraw,

    /// <summary>The Client cannot learn what its database has decided. The service has to ask. No response.</summary>
    Leave,
}

/// <summary>A step of a Client whose database decides a call to a service (ADR 0051).</summary>
/// <param name="Reference">The request's number.</param>
/// <param name="Action">The transaction.</param>
/// <param name="Step">What the Client does.</param>
/// <param name="Place">In an offer, the <see cref="CallName.Place"/>.</param>
internal sealed record OfferDecision(long Reference, AtomicActionId Action, OfferStep Step, long Place = 0)
    : SessionMessage, IReferenceMessage, IActionMessage
{
    private protected override int Alternative => 68;

    private protected override void WriteFields(BerWriter writer)
    {
        writer.WriteInteger(C0, Reference);
        writer.WriteAction(C1, Action);
        writer.WriteEnumerated(C2, (int)Step);
        writer.WriteInteger(C3, Place);
    }

    internal static OfferDecision Read(ref BerReader reader) => new(
        reader.ReadNatural(C0), reader.ReadAction(C1), (OfferStep)reader.ReadEnum(C2, (int)OfferStep.Leave),
        reader.ReadNatural(C3));
}

/// <summary>Answers <see cref="OfferDecision"/>, unless the transaction is rolled back.</summary>
/// <param name="Reference">The request's number.</param>
/// <param name="By">After <see cref="DecidedBy.CallerDatabase"/>, only the Client ends the transaction.</param>
/// <param name="Call">Null unless the service has a prepared branch that waits for the Client's database.</param>
internal sealed record OfferAnswered(long Reference, DecidedBy By, CallName? Call) : SessionMessage, IReferenceMessage
{
    private protected override int Alternative => 69;

    private protected override void WriteFields(BerWriter writer)
    {
        writer.WriteInteger(C0, Reference);
        writer.WriteEnumerated(C1, (int)By);
        Call?.Write(writer, C2);
    }

    internal static OfferAnswered Read(ref BerReader reader) => new(
        reader.ReadNatural(C0), (DecidedBy)reader.ReadEnum(C1, (int)DecidedBy.Logs),
        CallName.ReadOptional(ref reader, C2));
}

/// <summary>Has the manager put a question to the replicas of a node's application.</summary>
internal sealed record AskReplicas(long Reference, NodeName Node, CallQuestion Question)
    : SessionMessage, IReferenceMessage
{
    private protected override int Alternative => 70;

    private protected override void WriteFields(BerWriter writer)
    {
        writer.WriteInteger(C0, Reference);
        writer.WriteNode(C1, Node);
        Question.Write(writer, C2);
    }

    internal static AskReplicas Read(ref BerReader reader) =>
        new(reader.ReadNatural(C0), reader.ReadNode(C1), CallQuestion.Read(ref reader, C2));
}

/// <summary>Answers <see cref="AskReplicas"/>.</summary>
internal sealed record ReplicaAnswered(long Reference, CallAnswer Answer) : SessionMessage, IReferenceMessage
{
    private protected override int Alternative => 71;

    private protected override void WriteFields(BerWriter writer)
    {
        writer.WriteInteger(C0, Reference);
        Answer.Write(writer, C1);
    }

    internal static ReplicaAnswered Read(ref BerReader reader) =>
        new(reader.ReadNatural(C0), CallAnswer.Read(ref reader, C1));
}
