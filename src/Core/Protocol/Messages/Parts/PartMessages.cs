using Ccr.Protocol.Ber;
using Ccr.Protocol.Names;
using static Ccr.Protocol.Messages.ComponentTags;

namespace Ccr.Protocol.Messages;

/// <summary>What a part of a group has come to.</summary>
internal enum PartCondition
{
    /// <summary>It asks to become a part.</summary>
    Joining,

    /// <summary>It waits for the order to go.</summary>
    Built,

    /// <summary>Its processes run.</summary>
    Running,

    /// <summary>They have ended by themselves: it leaves the group.</summary>
    Ended,

    /// <summary>They were killed: it waits for a restart.</summary>
    Lost,
}

/// <summary>What a group's home tells a part to do.</summary>
internal enum PartVerb
{
    /// <summary>Its processes may run.</summary>
    Go,

    /// <summary>The group, or this part, has ended: what still runs may run on, alone.</summary>
    Leave,

    /// <summary>The group was killed: kill the part, and wait for a restart.</summary>
    Halt,

    /// <summary>It is no part of this life of the group: kill it.</summary>
    Refuse,

    /// <summary>Send SIGTERM to all its processes.</summary>
    Terminate,
}

/// <summary>
/// What a part says first, and at each change. Each welcome begins another life of it; the host is the last
/// number of its address in the group's network.
/// </summary>
internal sealed record PartState(NodeName Node, long Life, PartCondition Condition, int Host, string Reason)
    : PartsMessage
{
    /// <summary>The highest host.</summary>
    public const int HostMax = 254;

    /// <summary>See <see cref="PartName"/>.</summary>
    public int Tag { get; init; }

    /// <summary>The folders whose files belong to its checkpoints.</summary>
    public IReadOnlyList<string> Files { get; init => field = ValueList.Of(value); } = ValueList<string>.Empty;

    private protected override int Alternative => 0;

    private protected override void WriteFields(BerWriter writer)
    {
        writer.WriteNode(C0, Node);
        writer.WriteInteger(C1, Life);
        writer.WriteEnumerated(C2, (int)Condition);
        writer.WriteInteger(C3, Host);
        writer.WriteClipped(C4, Reason);
        writer.WriteInteger(C5, Tag);
        writer.WriteTexts(C6, Files);
    }

    internal static PartState Read(ref BerReader reader) => new(
        reader.ReadNode(C0), reader.ReadNatural(C1), (PartCondition)reader.ReadEnum(C2, (int)PartCondition.Lost),
        reader.ReadInt32(C3, 0, HostMax), reader.ReadText(C4))
    {
        Tag = reader.ReadInt32(C5, 0, PartName.TagMax),
        Files = reader.ReadTexts(C6),
    };
}

/// <summary>
/// A part is to be built: anew, or from the checkpoint of an action. Octets compare by place, not one by one.
/// </summary>
internal sealed record PartWelcome(long Life, int Host, ReadOnlyMemory<byte> Settings, AtomicActionId? Cut)
    : PartsMessage
{
    private protected override int Alternative => 1;

    private protected override void WriteFields(BerWriter writer)
    {
        writer.WriteInteger(C0, Life);
        writer.WriteInteger(C1, Host);
        writer.WriteOctets(C2, Settings.Span);
        writer.WriteOptionalAction(C3, Cut);
    }

    internal static PartWelcome Read(ref BerReader reader) => new(
        reader.ReadNatural(C0), reader.ReadInt32(C1, 0, PartState.HostMax), reader.ReadMemory(C2),
        reader.ReadOptionalAction(C3));
}

/// <summary>What a part is to do, and why.</summary>
internal sealed record PartOrder(PartVerb Verb, string Reason) : PartsMessage
{
    private protected override int Alternative => 2;

    private protected override void WriteFields(BerWriter writer)
    {
        writer.WriteEnumerated(C0, (int)Verb);
        writer.WriteClipped(C1, Reason);
    }

    internal static PartOrder Read(ref BerReader reader) => new(
        (PartVerb)reader.ReadEnum(C0, (int)PartVerb.Terminate), reader.ReadText(C1));
}

/// <summary>An IPv4 packet of the group's network. Octets compare by place, not one by one.</summary>
internal sealed record PartPacket(ReadOnlyMemory<byte> Content) : PartsMessage
{
    private protected override int Alternative => 6;

    private protected override void WriteFields(BerWriter writer) => writer.WriteOctets(C0, Content.Span);

    internal static PartPacket Read(ref BerReader reader) => new(reader.ReadMemory(C0));
}

/// <summary>Octets of packets that have come over this connection so far.</summary>
internal sealed record PacketsTaken(long Octets) : PartsMessage
{
    private protected override int Alternative => 7;

    private protected override void WriteFields(BerWriter writer) => writer.WriteInteger(C0, Octets);

    internal static PacketsTaken Read(ref BerReader reader) => new(reader.ReadNatural(C0));
}

/// <summary>A part of a group that has a backup is there. Brings: the backup has spoken to it since the last.</summary>
internal sealed record PartAlive(bool HasManager, bool Brings) : PartsMessage
{
    private protected override int Alternative => 8;

    private protected override void WriteFields(BerWriter writer)
    {
        writer.WriteBoolean(C0, HasManager);
        writer.WriteBoolean(C1, Brings);
    }

    internal static PartAlive Read(ref BerReader reader) => new(reader.ReadBoolean(C0), reader.ReadBoolean(C1));
}

/// <summary>To a part: bring the last checkpoint to the backup. From it: why that is not there, or empty.</summary>
internal sealed record PartAhead(string Failure) : PartsMessage
{
    private protected override int Alternative => 9;

    private protected override void WriteFields(BerWriter writer) => writer.WriteClipped(C0, Failure);

    internal static PartAhead Read(ref BerReader reader) => new(reader.ReadText(C0));
}
