using System.Buffers.Binary;
using Ccr.Protocol.Ber;
using Ccr.Protocol.Names;
using static Ccr.Protocol.Messages.ComponentTags;

namespace Ccr.Protocol.Messages;

/// <summary>
/// The time in which a primary commits nothing without its backup. It ends when one of both has won it at the witness.
/// </summary>
internal sealed record BackupPairing(UInt128 Id, NodeName Primary) : IBerValue
{
    private const int IdOctets = 16;

    /// <summary>The identity of the witness's register that decides. Null with a witness that has none.</summary>
    public UInt128? Register { get; init; }

    /// <inheritdoc/>
    public void Write(BerWriter writer, int tag)
    {
        int mark = writer.Begin(tag);
        WriteId(writer, Id);
        writer.WriteNode(C1, Primary);
        WriteRegister(writer, Register);
        writer.End(mark);
    }

    internal static BackupPairing Read(ref BerReader reader, int tag)
    {
        BerReader inner = reader.Enter(tag);
        BackupPairing value = new(ReadId(ref inner), inner.ReadNode(C1)) { Register = ReadRegister(ref inner) };
        inner.End();
        return value;
    }

    internal static void WriteRegister(BerWriter writer, UInt128? register)
    {
        if (register is { } id)
        {
            WriteId(writer, id, C2);
        }
    }

    internal static UInt128? ReadRegister(ref BerReader reader) => reader.NextIs(C2) ? ReadId(ref reader, C2) : null;

    internal static void WriteId(BerWriter writer, UInt128 id, int tag = C0)
    {
        Span<byte> octets = stackalloc byte[IdOctets];
        BinaryPrimitives.WriteUInt128BigEndian(octets, id);
        writer.WriteOctets(tag, octets);
    }

    internal static UInt128 ReadId(ref BerReader reader, int tag = C0) =>
        BinaryPrimitives.TryReadUInt128BigEndian(reader.ReadOctets(tag, IdOctets, IdOctets), out UInt128 id) ? id : 0;
}

/// <summary>Segments that a primary brings outside any action, before it pairs again.</summary>
internal sealed record BackupAhead(long Checkpoint, IReadOnlyList<SegmentName> Segments) : BackupMessage
{
    /// <inheritdoc cref="BackupAhead"/>
    public IReadOnlyList<SegmentName> Segments { get; init => field = ValueList.Of(value); } = ValueList.Of(Segments);

    private protected override int Alternative => 7;

    private protected override void WriteFields(BerWriter writer)
    {
        writer.WriteInteger(C0, Checkpoint);
        writer.WriteList(C1, Segments);
    }

    internal static BackupAhead Read(ref BerReader reader) =>
        new(reader.ReadNatural(C0), reader.ReadList(C1, SegmentName.Read));
}

/// <summary>A node claims a pairing at the witness. Without a node this only asks who has won it.</summary>
internal sealed record BackupClaim(UInt128 Pairing, NodeName? Node) : BackupMessage
{
    private protected override int Alternative => 8;

    private protected override void WriteFields(BerWriter writer)
    {
        BackupPairing.WriteId(writer, Pairing);
        writer.WriteOptionalNode(C1, Node);
    }

    internal static BackupClaim Read(ref BerReader reader) =>
        new(BackupPairing.ReadId(ref reader), reader.ReadOptionalNode(C1));
}

/// <summary>The node that has claimed a pairing first; null: none has.</summary>
internal sealed record BackupVerdict(UInt128 Pairing, NodeName? Winner) : BackupMessage
{
    /// <summary>The identity of the witness's register. Null from release 0.2.0.</summary>
    public UInt128? Register { get; init; }

    /// <summary>Why the witness cannot store a claim now, or null.</summary>
    public string? Failure { get; init; }

    private protected override int Alternative => 9;

    private protected override void WriteFields(BerWriter writer)
    {
        BackupPairing.WriteId(writer, Pairing);
        writer.WriteOptionalNode(C1, Winner);
        BackupPairing.WriteRegister(writer, Register);
        writer.WriteOptionalText(C3, Failure);
    }

    internal static BackupVerdict Read(ref BerReader reader) =>
        new(BackupPairing.ReadId(ref reader), reader.ReadOptionalNode(C1))
        {
            Register = BackupPairing.ReadRegister(ref reader),
            Failure = reader.ReadOptionalText(C3),
        };
}
