using Ccr.Protocol.Ber;
using Ccr.Protocol.Names;
using static Ccr.Protocol.Messages.ComponentTags;

namespace Ccr.Protocol.Messages;

/// <summary>An operator requests a manager's recent rollbacks.</summary>
internal sealed record AskRollbacks(long Reference) : SessionMessage, IReferenceMessage
{
    private protected override int Alternative => 64;

    private protected override void WriteFields(BerWriter writer) => writer.WriteInteger(C0, Reference);

    internal static AskRollbacks Read(ref BerReader reader) => new(reader.ReadNatural(C0));
}

/// <summary>The response to <see cref="AskRollbacks"/>.</summary>
internal sealed record Rollbacks(long Reference, IReadOnlyList<RollbackGroup> Groups)
    : SessionMessage, IReferenceMessage
{
    /// <summary>The group with the latest rollback comes first.</summary>
    public IReadOnlyList<RollbackGroup> Groups { get; init => field = ValueList.Of(value); } = ValueList.Of(Groups);

    private protected override int Alternative => 65;

    private protected override void WriteFields(BerWriter writer)
    {
        writer.WriteInteger(C0, Reference);
        writer.WriteList(C1, Groups);
    }

    internal static Rollbacks Read(ref BerReader reader) =>
        new(reader.ReadNatural(C0), reader.ReadList(C1, RollbackGroup.Read));
}

/// <summary>The recent rollbacks that have one reason.</summary>
/// <param name="Why">The reason of the latest.</param>
/// <param name="Count">How many there are.</param>
/// <param name="FirstAgoMs">The time since the first.</param>
/// <param name="LastAgoMs">The time since the latest.</param>
/// <param name="Last">The latest.</param>
internal sealed record RollbackGroup(Refusal Why, long Count, long FirstAgoMs, long LastAgoMs, AtomicActionId Last)
    : IBerValue
{
    /// <inheritdoc/>
    public void Write(BerWriter writer, int tag)
    {
        int mark = writer.Begin(tag);
        Why.Write(writer, C0);
        writer.WriteInteger(C1, Count);
        writer.WriteInteger(C2, FirstAgoMs);
        writer.WriteInteger(C3, LastAgoMs);
        writer.WriteAction(C4, Last);
        writer.End(mark);
    }

    internal static RollbackGroup Read(ref BerReader reader, int tag)
    {
        BerReader inner = reader.Enter(tag);
        RollbackGroup value = new(
            Refusal.Read(ref inner, C0), inner.ReadInteger(C1), inner.ReadInteger(C2), inner.ReadInteger(C3),
            inner.ReadAction(C4));
        inner.End();
        return value;
    }
}
