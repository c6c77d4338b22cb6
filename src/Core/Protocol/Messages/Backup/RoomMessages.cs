using Ccr.Protocol.Ber;
using static Ccr.Protocol.Messages.ComponentTags;

namespace Ccr.Protocol.Messages;

/// <summary>A part of a group on several nodes. The tag tells it from others that have had its address.</summary>
internal sealed record PartName(int Host, int Tag) : IBerValue
{
    /// <summary>The highest tag.</summary>
    public const int TagMax = 0xFFFF;

    private const int HostMin = 2;

    /// <inheritdoc/>
    public void Write(BerWriter writer, int tag)
    {
        int mark = writer.Begin(tag);
        writer.WriteInteger(C0, Host);
        writer.WriteInteger(C1, Tag);
        writer.End(mark);
    }

    /// <summary>Six hexadecimal digits, as in the names of its folder and its Server at the backup.</summary>
    public override string ToString() => $"{Host:x2}{Tag:x4}";

    internal static PartName Read(ref BerReader reader, int tag)
    {
        BerReader inner = reader.Enter(tag);
        PartName value = new(inner.ReadInt32(C0, HostMin, PartState.HostMax), inner.ReadInt32(C1, 0, TagMax));
        inner.End();
        return value;
    }
}

/// <summary>Each of these parts needs a Server at the backup. Answered as an offer of checkpoint 0 is.</summary>
internal sealed record BackupRoom(IReadOnlyList<PartName> Parts) : BackupMessage
{
    /// <inheritdoc cref="BackupRoom"/>
    public IReadOnlyList<PartName> Parts { get; init => field = ValueList.Of(value); } = ValueList.Of(Parts);

    private protected override int Alternative => 10;

    private protected override void WriteFields(BerWriter writer) => writer.WriteList(C0, Parts);

    internal static BackupRoom Read(ref BerReader reader) => new(reader.ReadList(C0, PartName.Read));
}

/// <summary>All that follows on this connection is about the checkpoints of this part.</summary>
internal sealed record BackupAbout(PartName Part) : BackupMessage
{
    private protected override int Alternative => 11;

    private protected override void WriteFields(BerWriter writer) => Part.Write(writer, C0);

    internal static BackupAbout Read(ref BerReader reader) => new(PartName.Read(ref reader, C0));
}
