using Ccr.Protocol.Ber;
using Ccr.Protocol.Names;
using static Ccr.Protocol.Messages.ComponentTags;

namespace Ccr.Protocol.Messages;

/// <summary>
/// Heuristic damage against an action that rolled back, which no APDU can carry (SEM-4); repeated until noted.
/// </summary>
internal sealed record DamageReport(AtomicActionId Action, Damage Damage) : LinkMessage, IActionMessage
{
    private protected override int Alternative => 10;

    private protected override void WriteFields(BerWriter writer)
    {
        writer.WriteAction(C0, Action);
        Damage.Write(writer, C1);
    }

    internal static DamageReport Read(ref BerReader reader) => new(
        reader.ReadAction(C0), Damage.Read(ref reader, C1));
}

/// <summary>The superior's manager has noted the damage.</summary>
internal sealed record DamageNoted(AtomicActionId Action, Damage Damage) : LinkMessage, IActionMessage
{
    private protected override int Alternative => 11;

    private protected override void WriteFields(BerWriter writer)
    {
        writer.WriteAction(C0, Action);
        Damage.Write(writer, C1);
    }

    internal static DamageNoted Read(ref BerReader reader) => new(reader.ReadAction(C0), Damage.Read(ref reader, C1));
}

/// <summary>Asks a node what it recorded of an action.</summary>
internal sealed record TraceRequest(long Reference, AtomicActionId Action)
    : LinkMessage, IActionMessage, IReferenceMessage
{
    private protected override int Alternative => 12;

    private protected override void WriteFields(BerWriter writer)
    {
        writer.WriteInteger(C0, Reference);
        writer.WriteAction(C1, Action);
    }

    internal static TraceRequest Read(ref BerReader reader) => new(reader.ReadNatural(C0), reader.ReadAction(C1));
}

/// <summary>What a node recorded of an action.</summary>
internal sealed record TraceReply(long Reference, IReadOnlyList<TraceEvent> Events) : LinkMessage, IReferenceMessage
{
    private const int Number = 13;

    /// <inheritdoc cref="TraceReply"/>
    public IReadOnlyList<TraceEvent> Events { get; init => field = ValueList.Of(value); } = ValueList.Of(Events);

    private protected override int Alternative => Number;

    /// <summary>Writes a whole reply from any values that write themselves as a <see cref="TraceEvent"/>.</summary>
    internal static void Write<T>(BerWriter writer, long reference, IReadOnlyList<T> events)
        where T : IBerValue
    {
        int mark = writer.Begin(BerTag.Context(Number));
        WriteFields(writer, reference, events);
        writer.End(mark);
    }

    private protected override void WriteFields(BerWriter writer) => WriteFields(writer, Reference, Events);

    private static void WriteFields<T>(BerWriter writer, long reference, IReadOnlyList<T> events)
        where T : IBerValue
    {
        writer.WriteInteger(C0, reference);
        writer.WriteList(C1, events);
    }

    internal static TraceReply Read(ref BerReader reader) => new(
        reader.ReadNatural(C0), reader.ReadList(C1, TraceEvent.Read));
}

/// <summary>
/// One arrow of an action's sequence chart; the time is the recorder's, microseconds since 1970-01-01 UTC.
/// </summary>
internal sealed record TraceEvent(
    AtomicActionId Action, long TimeUs, NodeName Node, string From, string To, string What)
    : IBerValue
{
    /// <summary>Begins the text of an event that gives the reason of a rollback.</summary>
    public const string ReasonPrefix = "rolled back: ";

    public string? Reason =>
        What.StartsWith(ReasonPrefix, StringComparison.Ordinal) ? What[ReasonPrefix.Length..] : null;

    /// <inheritdoc/>
    public void Write(BerWriter writer, int tag) => Write(writer, tag, Action, TimeUs, Node, From, To, What);

    /// <summary>Writes an event without creating it. A transaction has dozens.</summary>
    internal static void Write(
        BerWriter writer, int tag, AtomicActionId action, long timeUs, NodeName node, string from, string to,
        string what)
    {
        int mark = writer.Begin(tag);
        writer.WriteAction(C0, action);
        writer.WriteInteger(C1, timeUs);
        writer.WriteNode(C2, node);
        writer.WriteText(C3, from);
        writer.WriteText(C4, to);
        writer.WriteText(C5, what);
        writer.End(mark);
    }

    internal static TraceEvent Read(ref BerReader reader, int tag)
    {
        BerReader inner = reader.Enter(tag);
        TraceEvent value = new(
            inner.ReadAction(C0), inner.ReadInteger(C1), inner.ReadNode(C2), inner.ReadText(C3),
            inner.ReadText(C4), inner.ReadText(C5));
        inner.End();
        return value;
    }
}
