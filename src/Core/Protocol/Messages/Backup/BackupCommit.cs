using Ccr.Protocol.Ber;
using static Ccr.Protocol.Messages.ComponentTags;

namespace Ccr.Protocol.Messages;

/// <summary>
/// A checkpoint that the backup commits without its manager: its journal record, the launch record if that has changed,
/// all segments that it needs, and the segments that are pushed without a request.
/// </summary>
internal sealed record BackupCommit(
    long Checkpoint, ReadOnlyMemory<byte> Record, ReadOnlyMemory<byte> Launch, IReadOnlyList<SegmentName> Segments,
    IReadOnlyList<SegmentName> Pushed)
    : BackupMessage
{
    /// <inheritdoc cref="BackupCommit"/>
    public IReadOnlyList<SegmentName> Segments { get; init => field = ValueList.Of(value); } = ValueList.Of(Segments);

    /// <inheritdoc cref="BackupCommit"/>
    public IReadOnlyList<SegmentName> Pushed { get; init => field = ValueList.Of(value); } = ValueList.Of(Pushed);

    private protected override int Alternative => 12;

    private protected override void WriteFields(BerWriter writer)
    {
        writer.WriteInteger(C0, Checkpoint);
        writer.WriteOctets(C1, Record.Span);
        writer.WriteOctets(C2, Launch.Span);
        writer.WriteList(C3, Segments);
        writer.WriteList(C4, Pushed);
    }

    internal static BackupCommit Read(ref BerReader reader) => new(
        reader.ReadNatural(C0), reader.ReadMemory(C1), reader.ReadMemory(C2), reader.ReadList(C3, SegmentName.Read),
        reader.ReadList(C4, SegmentName.Read));

    internal static void WriteVersion(BerWriter writer, int tag, int? version)
    {
        if (version is { } number)
        {
            writer.WriteInteger(tag, number);
        }
    }

    internal static int? ReadVersion(ref BerReader reader, int tag) =>
        reader.NextIs(tag) ? reader.ReadInt32(tag, 1, byte.MaxValue) : null;
}
