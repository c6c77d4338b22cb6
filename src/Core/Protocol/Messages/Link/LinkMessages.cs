using Ccr.Core.Protocol.Messages.Link;
using Ccr.Protocol.Ber;
using Ccr.Protocol.Names;
using static Ccr.Protocol.Messages.ComponentTags;

namespace Ccr.Protocol.Messages;

/// <summary>The first frame of the connection's opener.</summary>
internal sealed record LinkHello(
    int Version, ManagerIdentity Identity, int Lanes, string Address, string LocationAddress)
    : LinkMessage
{
    /// <summary>The last start of the receiver's log that the sender has seen; null: none, or no question.</summary>
    public ManagerIdentity? Known { get; init; }

    /// <summary>The sender's release, for operators. Null up to release 0.2.0.</summary>
    public string? Release { get; init; }

    /// <summary>The manager whose log store has given the receiver's address. Null for any other address.</summary>
    public Announcement? Introducer { get; init; }

    /// <summary>It knows <see cref="CompletionNews"/>. False up to release 0.2.0.</summary>
    public bool ReportsCompletion { get; init; }

    /// <summary>It knows <see cref="AskVisibleData"/> and <see cref="VisibleData"/>. False up to 0.4.0.</summary>
    public bool ReportsVisible { get; init; }

    /// <summary>It knows <see cref="WaitNews"/>. False up to release 0.4.0.</summary>
    public bool ReportsWaits { get; init; }

    /// <summary>It knows the messages that release 0.6.0 has added.</summary>
    public bool ReportsOpen { get; init; }

    /// <summary>It knows <see cref="DeciderData"/> and <see cref="CallRequest"/>. False up to 0.7.0.</summary>
    public bool DecidesCalls { get; init; }

    private protected override int Alternative => 0;

    private protected override void WriteFields(BerWriter writer)
    {
        writer.WriteInteger(C0, Version);
        writer.WriteIdentity(C1, Identity);
        writer.WriteInteger(C2, Lanes);
        writer.WriteText(C3, Address);
        writer.WriteText(C4, LocationAddress);
        writer.WriteOptionalIdentity(C5, Known);
        writer.WriteOptionalText(C6, Release);
        Introducer?.Write(writer, C7);
        writer.WriteFlag(C8, ReportsCompletion);
        writer.WriteFlag(C9, ReportsVisible);
        writer.WriteFlag(C10, ReportsWaits);
        writer.WriteFlag(C11, ReportsOpen);
        writer.WriteFlag(C12, DecidesCalls);
    }

    internal static LinkHello Read(ref BerReader reader) => new(
        reader.ReadInt32(C0, 1, 65535), reader.ReadIdentity(C1), reader.ReadInt32(C2, 1, 256),
        reader.ReadText(C3), reader.ReadText(C4))
    {
        Known = reader.ReadOptionalIdentity(C5),
        Release = reader.ReadOptionalText(C6),
        Introducer = reader.NextIs(C7) ? Announcement.Read(ref reader, C7) : null,
        ReportsCompletion = reader.ReadFlag(C8),
        ReportsVisible = reader.ReadFlag(C9),
        ReportsWaits = reader.ReadFlag(C10),
        ReportsOpen = reader.ReadFlag(C11),
        DecidesCalls = reader.ReadFlag(C12),
    };
}

/// <summary>The acceptor's answer to <see cref="LinkHello"/>.</summary>
internal sealed record LinkWelcome(
    int Version, ManagerIdentity Identity, int Lanes, string Address, string LocationAddress)
    : LinkMessage
{
    /// <summary>The last start of the receiver's log that the sender has seen; null: none, or no question.</summary>
    public ManagerIdentity? Known { get; init; }

    /// <summary>The sender's release, for operators. Null up to release 0.2.0.</summary>
    public string? Release { get; init; }

    /// <summary>It knows <see cref="CompletionNews"/>. False up to release 0.2.0.</summary>
    public bool ReportsCompletion { get; init; }

    /// <summary>It knows <see cref="AskVisibleData"/> and <see cref="VisibleData"/>. False up to 0.4.0.</summary>
    public bool ReportsVisible { get; init; }

    /// <summary>It knows <see cref="WaitNews"/>. False up to release 0.4.0.</summary>
    public bool ReportsWaits { get; init; }

    /// <summary>It knows the messages that release 0.6.0 has added.</summary>
    public bool ReportsOpen { get; init; }

    /// <summary>It knows <see cref="DeciderData"/> and <see cref="CallRequest"/>. False up to 0.7.0.</summary>
    public bool DecidesCalls { get; init; }

    private protected override int Alternative => 1;

    private protected override void WriteFields(BerWriter writer)
    {
        writer.WriteInteger(C0, Version);
        writer.WriteIdentity(C1, Identity);
        writer.WriteInteger(C2, Lanes);
        writer.WriteText(C3, Address);
        writer.WriteText(C4, LocationAddress);
        writer.WriteOptionalIdentity(C5, Known);
        writer.WriteOptionalText(C6, Release);
        writer.WriteFlag(C7, ReportsCompletion);
        writer.WriteFlag(C8, ReportsVisible);
        writer.WriteFlag(C9, ReportsWaits);
        writer.WriteFlag(C10, ReportsOpen);
        writer.WriteFlag(C11, DecidesCalls);
    }

    internal static LinkWelcome Read(ref BerReader reader) => new(
        reader.ReadInt32(C0, 1, 65535), reader.ReadIdentity(C1), reader.ReadInt32(C2, 1, 256),
        reader.ReadText(C3), reader.ReadText(C4))
    {
        Known = reader.ReadOptionalIdentity(C5),
        Release = reader.ReadOptionalText(C6),
        ReportsCompletion = reader.ReadFlag(C7),
        ReportsVisible = reader.ReadFlag(C8),
        ReportsWaits = reader.ReadFlag(C9),
        ReportsOpen = reader.ReadFlag(C10),
        DecidesCalls = reader.ReadFlag(C11),
    };
}

/// <summary>The connection ends behind this.</summary>
internal sealed record LinkRefused(Refusal Refusal) : LinkMessage
{
    private protected override int Alternative => 2;

    private protected override void WriteFields(BerWriter writer) => Refusal.WriteFields(writer);

    internal static LinkRefused Read(ref BerReader reader) => new(Refusal.ReadFields(ref reader));
}

/// <summary>Who is where (SEM-7); passed on, the highest epoch kept.</summary>
internal sealed record Announce(IReadOnlyList<Announcement> Nodes) : LinkMessage
{
    /// <inheritdoc cref="Announce"/>
    public IReadOnlyList<Announcement> Nodes { get; init => field = ValueList.Of(value); } = ValueList.Of(Nodes);

    /// <summary>What the sender says about itself and its application; null: nothing new.</summary>
    public Roster? Roster { get; init; }

    /// <summary>A slot of the receiver's application that the sender needs for recovery, and cannot reach.</summary>
    public NodeName? Wanted { get; init; }

    /// <summary>A start of a wanted slot that has ended with nothing unfinished. The slot gets no owner.</summary>
    public ManagerIdentity? Finished { get; init; }

    private protected override int Alternative => 9;

    private protected override void WriteFields(BerWriter writer)
    {
        writer.WriteList(C0, Nodes);
        Roster?.Write(writer, C1);
        writer.WriteOptionalNode(C2, Wanted);
        writer.WriteOptionalIdentity(C3, Finished);
    }

    internal static Announce Read(ref BerReader reader) => new(reader.ReadList(C0, Announcement.Read))
    {
        Roster = reader.NextIs(C1) ? Roster.Read(ref reader, C1) : null,
        Wanted = reader.ReadOptionalNode(C2),
        Finished = reader.ReadOptionalIdentity(C3),
    };
}

/// <summary>Where one node is, by its last word.</summary>
internal sealed record Announcement(ManagerIdentity Identity, string Address, string LocationAddress) : IBerValue
{
    /// <inheritdoc/>
    public void Write(BerWriter writer, int tag)
    {
        int mark = writer.Begin(tag);
        writer.WriteIdentity(C0, Identity);
        writer.WriteText(C1, Address);
        writer.WriteText(C2, LocationAddress);
        writer.End(mark);
    }

    internal static Announcement Read(ref BerReader reader, int tag)
    {
        BerReader inner = reader.Enter(tag);
        Announcement value = new(inner.ReadIdentity(C0), inner.ReadText(C1), inner.ReadText(C2));
        inner.End();
        return value;
    }
}

/// <summary>The sender's log holds all that the receiver had seen of it, and is forced up to this record.</summary>
internal sealed record Reached(long Position) : LinkMessage
{
    private protected override int Alternative => 16;

    private protected override void WriteFields(BerWriter writer) => writer.WriteInteger(C0, Position);

    internal static Reached Read(ref BerReader reader) => new(reader.ReadNatural(C0));
}

/// <summary>Asks whether the other side still answers.</summary>
internal sealed record Ping(long Reference) : LinkMessage, IReferenceMessage
{
    private protected override int Alternative => 14;

    private protected override void WriteFields(BerWriter writer)
    {
        writer.WriteInteger(C0, Reference);
    }

    internal static Ping Read(ref BerReader reader) => new(reader.ReadNatural(C0));
}

/// <summary>Answers <see cref="Ping"/>.</summary>
internal sealed record Pong(long Reference) : LinkMessage, IReferenceMessage
{
    private protected override int Alternative => 15;

    private protected override void WriteFields(BerWriter writer)
    {
        writer.WriteInteger(C0, Reference);
    }

    internal static Pong Read(ref BerReader reader) => new(reader.ReadNatural(C0));
}
