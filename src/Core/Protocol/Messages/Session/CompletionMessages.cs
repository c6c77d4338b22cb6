using Ccr.Protocol.Ber;
using Ccr.Protocol.Names;
using static Ccr.Protocol.Messages.ComponentTags;

namespace Ccr.Protocol.Messages;

/// <summary>Waits, for a limited time, until these transactions have ended at their roots.</summary>
internal sealed record AskCompletion(long Reference, IReadOnlyList<AtomicActionId> Actions, int WaitMs)
    : SessionMessage, IReferenceMessage
{
    /// <inheritdoc cref="AskCompletion"/>
    public IReadOnlyList<AtomicActionId> Actions { get; init => field = ValueList.Of(value); } = ValueList.Of(Actions);

    private protected override int Alternative => 58;

    private protected override void WriteFields(BerWriter writer)
    {
        writer.WriteInteger(C0, Reference);
        writer.WriteActions(C1, Actions);
        writer.WriteInteger(C2, WaitMs);
    }

    internal static AskCompletion Read(ref BerReader reader) =>
        new(reader.ReadNatural(C0), reader.ReadActions(C1), reader.ReadInt32(C2, 0, 5000));
}

/// <summary>The response to <see cref="AskCompletion"/>, with the transactions that have ended.</summary>
internal sealed record Completions(long Reference, IReadOnlyList<Completion> Items) : SessionMessage, IReferenceMessage
{
    /// <inheritdoc cref="Completions"/>
    public IReadOnlyList<Completion> Items { get; init => field = ValueList.Of(value); } = ValueList.Of(Items);

    private protected override int Alternative => 59;

    private protected override void WriteFields(BerWriter writer)
    {
        writer.WriteInteger(C0, Reference);
        writer.WriteList(C1, Items);
    }

    internal static Completions Read(ref BerReader reader) =>
        new(reader.ReadNatural(C0), reader.ReadList(C1, Completion.Read));
}
