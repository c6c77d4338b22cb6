using System.Buffers.Binary;

namespace Ccr.Artemis;

/// <summary>
/// The first page of an entry of the <see cref="CommitLog"/>. The segments follow it without gaps, and the entry is
/// padded to whole pages. The page has: the hash of its own rest, the u64 generation, the hash of the segments, an i32
/// count with an i64 ID and an i32 length for each segment, and an i32 count with each record after its i32 length.
/// </summary>
/// <param name="Hash">Of the segments.</param>
/// <param name="Segments">Their IDs and lengths.</param>
/// <param name="Records">The checkpoint's journal records, beginning with its <see cref="StoredCheckpoint"/>.</param>
internal sealed record CommitLogEntry(UInt128 Hash, (long Id, int Length)[] Segments, JournalRecord[] Records)
{
    internal const int HeaderBytes = JacketProtocol.PageBytes;
    internal const int SegmentsMax = 64;
    private const int HashBytes = 16;

    internal long Number => ((StoredCheckpoint)Records[0]).Number;

    internal int ContentBytes => Segments.Sum(segment => segment.Length);

    internal static long LengthFor(long contentBytes) =>
        (contentBytes + (2 * HeaderBytes) - 1) / HeaderBytes * HeaderBytes;

    /// <summary>Null if the page is not a complete header of this generation.</summary>
    internal static CommitLogEntry? Read(byte[] page, long generation)
    {
        if (BinaryPrimitives.ReadInt64LittleEndian(page.AsSpan(HashBytes)) != generation
            || BinaryPrimitives.ReadUInt128LittleEndian(page) != PageHash.Of(page.AsSpan(HashBytes..HeaderBytes)))
        {
            return null;
        }

        using BinaryReader reader = new(new MemoryStream(page) { Position = HashBytes + sizeof(long) });
        return new CommitLogEntry(
            BinaryPrimitives.ReadUInt128LittleEndian(reader.ReadBytes(HashBytes)),
            [.. Enumerable.Range(0, reader.ReadInt32()).Select(_ => (reader.ReadInt64(), reader.ReadInt32()))],
            [.. Enumerable.Range(0, reader.ReadInt32())
                .Select(_ => JournalCodec.Read(reader.ReadBytes(reader.ReadInt32())))]);
    }

    internal void Write(byte[] page, long generation)
    {
        Array.Clear(page, 0, HeaderBytes);
        using BinaryWriter writer = new(new MemoryStream(page, HashBytes, HeaderBytes - HashBytes));
        writer.Write(generation);
        writer.Write((ulong)Hash);
        writer.Write((ulong)(Hash >> 64));
        writer.Write(Segments.Length);
        foreach ((long id, int length) in Segments)
        {
            writer.Write(id);
            writer.Write(length);
        }

        writer.Write(Records.Length);
        foreach (byte[] record in Records.Select(JournalCodec.ToBytes))
        {
            writer.Write(record.Length);
            writer.Write(record);
        }

        BinaryPrimitives.WriteUInt128LittleEndian(page, PageHash.Of(page.AsSpan(HashBytes..HeaderBytes)));
    }
}
