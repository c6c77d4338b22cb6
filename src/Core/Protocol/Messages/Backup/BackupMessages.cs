using System.Buffers.Binary;
using Ccr.Protocol.Ber;
using Ccr.Protocol.Names;
using static Ccr.Protocol.Messages.ComponentTags;

namespace Ccr.Protocol.Messages;

/// <summary>
/// A checkpoint that an atomic action has taken: its record in the group's journal, the launch record, the group's
/// settings, and all segments that it needs. Alone: no other resource takes part in the action. Octets compare by
/// place, not one by one.
/// </summary>
internal sealed record BackupOffer(
    long Checkpoint, AtomicActionId Action, bool Alone, ReadOnlyMemory<byte> Record, ReadOnlyMemory<byte> Launch,
    ReadOnlyMemory<byte> Settings, IReadOnlyList<SegmentName> Segments)
    : BackupMessage, IActionMessage
{
    /// <inheritdoc cref="BackupOffer"/>
    public IReadOnlyList<SegmentName> Segments { get; init => field = ValueList.Of(value); } = ValueList.Of(Segments);

    /// <summary>Null: the group has no witness.</summary>
    public BackupPairing? Pairing { get; init; }

    /// <summary>The other parts of the group that have checkpoints in the same action; null: none.</summary>
    public IReadOnlyList<PartName>? Parts { get; init => field = value is null ? null : ValueList.Of(value); }

    /// <summary>The version of direct commits to which the backup is asked to agree, or null.</summary>
    public int? Direct { get; init; }

    private protected override int Alternative => 0;

    private protected override void WriteFields(BerWriter writer)
    {
        writer.WriteInteger(C0, Checkpoint);
        writer.WriteAction(C1, Action);
        writer.WriteBoolean(C2, Alone);
        writer.WriteOctets(C3, Record.Span);
        writer.WriteOctets(C4, Launch.Span);
        writer.WriteOctets(C5, Settings.Span);
        writer.WriteList(C6, Segments);
        Pairing?.Write(writer, C7);
        if (Parts is not null)
        {
            writer.WriteList(C8, Parts);
        }

        BackupCommit.WriteVersion(writer, C9, Direct);
    }

    internal static BackupOffer Read(ref BerReader reader) => new(
        reader.ReadNatural(C0), reader.ReadAction(C1), reader.ReadBoolean(C2), reader.ReadMemory(C3),
        reader.ReadMemory(C4), reader.ReadMemory(C5), reader.ReadList(C6, SegmentName.Read))
    {
        Pairing = reader.NextIs(C7) ? BackupPairing.Read(ref reader, C7) : null,
        Parts = reader.NextIs(C8) ? reader.ReadList(C8, PartName.Read) : null,
        Direct = BackupCommit.ReadVersion(ref reader, C9),
    };
}

/// <summary>One segment of a group, told from another of the same number by its length and its root hash.</summary>
internal sealed record SegmentName(long Number, long Length, UInt128 Hash) : IBerValue
{
    private const int HashOctets = 16;

    /// <inheritdoc/>
    public void Write(BerWriter writer, int tag)
    {
        Span<byte> hash = stackalloc byte[HashOctets];
        BinaryPrimitives.WriteUInt128BigEndian(hash, Hash);
        int mark = writer.Begin(tag);
        writer.WriteInteger(C0, Number);
        writer.WriteInteger(C1, Length);
        writer.WriteOctets(C2, hash);
        writer.End(mark);
    }

    internal static SegmentName Read(ref BerReader reader, int tag)
    {
        BerReader inner = reader.Enter(tag);
        long number = inner.ReadNatural(C0);
        long length = inner.ReadNatural(C1);
        ReadOnlySpan<byte> hash = inner.ReadOctets(C2, HashOctets, HashOctets);
        inner.End();
        return inner.Failed ? null! : new SegmentName(number, length, BinaryPrimitives.ReadUInt128BigEndian(hash));
    }
}

/// <summary>The backup lacks these octets of a segment.</summary>
internal sealed record BackupWant(long Segment, long Offset, long Length) : BackupMessage
{
    private protected override int Alternative => 1;

    private protected override void WriteFields(BerWriter writer)
    {
        writer.WriteInteger(C0, Segment);
        writer.WriteInteger(C1, Offset);
        writer.WriteInteger(C2, Length);
    }

    internal static BackupWant Read(ref BerReader reader) => new(
        reader.ReadNatural(C0), reader.ReadNatural(C1), reader.ReadNatural(C2));
}

/// <summary>Octets of a segment. They compare by place, not one by one.</summary>
internal sealed record BackupPart(long Segment, long Offset, ReadOnlyMemory<byte> Content) : BackupMessage
{
    private protected override int Alternative => 2;

    private protected override void WriteFields(BerWriter writer)
    {
        writer.WriteInteger(C0, Segment);
        writer.WriteInteger(C1, Offset);
        writer.WriteOctets(C2, Content.Span);
    }

    internal static BackupPart Read(ref BerReader reader) => new(
        reader.ReadNatural(C0), reader.ReadNatural(C1), reader.ReadMemory(C2));
}

/// <summary>All that a checkpoint needs is durable at the backup.</summary>
internal sealed record BackupStored(long Checkpoint) : BackupMessage
{
    /// <summary>The newest jacket whose programs the backup can go on with; null: that of the first release.</summary>
    public int? Jacket { get; init; }

    /// <summary>The version of direct commits to which the backup has durably agreed, or null.</summary>
    public int? Direct { get; init; }

    private protected override int Alternative => 3;

    private protected override void WriteFields(BerWriter writer)
    {
        writer.WriteInteger(C0, Checkpoint);
        JacketVersion.Write(writer, C1, Jacket);
        BackupCommit.WriteVersion(writer, C2, Direct);
    }

    internal static BackupStored Read(ref BerReader reader) => new(reader.ReadNatural(C0))
    {
        Jacket = JacketVersion.Read(ref reader, C1),
        Direct = BackupCommit.ReadVersion(ref reader, C2),
    };
}

/// <summary>The backup does not take a checkpoint.</summary>
internal sealed record BackupRefused(long Checkpoint, Refusal Refusal) : BackupMessage
{
    /// <inheritdoc cref="BackupStored.Jacket"/>
    public int? Jacket { get; init; }

    private protected override int Alternative => 4;

    private protected override void WriteFields(BerWriter writer)
    {
        writer.WriteInteger(C0, Checkpoint);
        Refusal.Write(writer, C1);
        JacketVersion.Write(writer, C2, Jacket);
    }

    internal static BackupRefused Read(ref BerReader reader) =>
        new(reader.ReadNatural(C0), Refusal.Read(ref reader, C1)) { Jacket = JacketVersion.Read(ref reader, C2) };
}

/// <summary>The program runs; said every second.</summary>
internal sealed record BackupRunning() : BackupMessage
{
    /// <summary>What has changed at the group's doors; null: nothing, or nobody has to know.</summary>
    public BackupCallers? Callers { get; init; }

    /// <summary>The sender's findings about the group, in JSON. Empty: it only asks for the backup's.</summary>
    public ReadOnlyMemory<byte>? Status { get; init; }

    /// <summary>From the primary, the last checkpoint that it has released. From the backup, its newest one.</summary>
    public long? Checkpoint { get; init; }

    private protected override int Alternative => 5;

    private protected override void WriteFields(BerWriter writer)
    {
        Callers?.Write(writer, C0);
        if (Status is { } status)
        {
            writer.WriteOctets(C1, status.Span);
        }

        if (Checkpoint is { } checkpoint)
        {
            writer.WriteInteger(C2, checkpoint);
        }
    }

    internal static BackupRunning Read(ref BerReader reader) => new()
    {
        Callers = reader.NextIs(C0) ? BackupCallers.Read(ref reader, C0) : null,
        Status = reader.NextIs(C1) ? reader.ReadMemory(C1) : default(ReadOnlyMemory<byte>?),
        Checkpoint = reader.NextIs(C2) ? reader.ReadNatural(C2) : null,
    };
}

/// <summary>The program has ended by itself, and is not to go on anywhere.</summary>
internal sealed record BackupEnded(int ExitCode) : BackupMessage
{
    private const int ExitCodeMax = 255;

    /// <summary>Null unless it was ended on purpose. True: the backup is to resume it now.</summary>
    public bool? Switchover { get; init; }

    private protected override int Alternative => 6;

    private protected override void WriteFields(BerWriter writer)
    {
        writer.WriteInteger(C0, ExitCode);
        if (Switchover is { } switchover)
        {
            writer.WriteBoolean(C1, switchover);
        }
    }

    internal static BackupEnded Read(ref BerReader reader) =>
        new(reader.ReadInt32(C0, 0, ExitCodeMax)) { Switchover = reader.NextIs(C1) ? reader.ReadBoolean(C1) : null };
}
