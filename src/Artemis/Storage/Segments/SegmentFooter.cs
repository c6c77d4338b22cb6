using System.Buffers.Binary;

namespace Ccr.Artemis;

/// <summary>What a segment holds.</summary>
internal enum SegmentKind
{
    /// <summary>The checkpoint as it was taken: its table holds what changed.</summary>
    Increment = 1,

    /// <summary>The same checkpoint, compacted with all that it built on: its table holds everything.</summary>
    Base = 2,

    /// <summary>Files that checkpoints share: see <see cref="FilePacks"/>. Its checkpoint number is 0.</summary>
    Pack = 3,
}

/// <summary>
/// The last 144 bytes of a segment: the offsets of its sections, and their hash. It is read first when a segment is
/// opened.
/// </summary>
internal sealed record SegmentFooter
{
    internal const int Bytes = 144;
    internal const uint Version = 1;
    internal const ulong Magic = 0x31544d4753524343; // "CCRSGMT1"
    private const int HashedBytes = 128;

    internal required SegmentKind Kind { get; init; }

    /// <summary>The identifier, which the file's name repeats.</summary>
    internal required long Id { get; init; }

    /// <summary>The checkpoint.</summary>
    internal required long Number { get; init; }

    /// <summary>The checkpoint that it builds on; 0: none.</summary>
    internal required long Previous { get; init; }

    internal required long HeadOffset { get; init; }

    internal required long HeadLength { get; init; }

    internal required long TableOffset { get; init; }

    internal required long TableCount { get; init; }

    internal required long FilesOffset { get; init; }

    internal required long FilesLength { get; init; }

    /// <summary>Bodies, one after the other from byte 4096.</summary>
    internal required long BodiesCount { get; init; }

    /// <summary>Of head, table and files' part, as they lie in the file.</summary>
    internal required UInt128 RootHash { get; init; }

    /// <summary>Bytes from the head to the end of the files' part.</summary>
    internal long MetadataLength => FilesOffset + FilesLength - HeadOffset;

    internal static SegmentFooter Read(ReadOnlySpan<byte> bytes, string name)
    {
        if (BinaryPrimitives.ReadUInt64LittleEndian(bytes) != Magic
            || BinaryPrimitives.ReadUInt128LittleEndian(bytes[HashedBytes..]) != PageHash.Of(bytes[..HashedBytes]))
        {
            throw new InvalidDataException(
                $"The segment '{name}' is damaged: its last {Bytes} bytes are not a valid trailer.");
        }

        uint version = BinaryPrimitives.ReadUInt32LittleEndian(bytes[8..]);
        if (version != Version)
        {
            throw new InvalidDataException(
                $"The segment '{name}' has format {version}, and this version of Ccr reads format {Version}. Use the "
                + "version that wrote it.");
        }

        return new SegmentFooter
        {
            Kind = (SegmentKind)BinaryPrimitives.ReadUInt32LittleEndian(bytes[12..]),
            Id = BinaryPrimitives.ReadInt64LittleEndian(bytes[16..]),
            Number = BinaryPrimitives.ReadInt64LittleEndian(bytes[24..]),
            Previous = BinaryPrimitives.ReadInt64LittleEndian(bytes[32..]),
            HeadOffset = BinaryPrimitives.ReadInt64LittleEndian(bytes[40..]),
            HeadLength = BinaryPrimitives.ReadInt64LittleEndian(bytes[48..]),
            TableOffset = BinaryPrimitives.ReadInt64LittleEndian(bytes[56..]),
            TableCount = BinaryPrimitives.ReadInt64LittleEndian(bytes[64..]),
            FilesOffset = BinaryPrimitives.ReadInt64LittleEndian(bytes[72..]),
            FilesLength = BinaryPrimitives.ReadInt64LittleEndian(bytes[80..]),
            BodiesCount = BinaryPrimitives.ReadInt64LittleEndian(bytes[88..]),
            RootHash = BinaryPrimitives.ReadUInt128LittleEndian(bytes[96..]),
        };
    }

    internal byte[] ToBytes()
    {
        byte[] bytes = new byte[Bytes];
        BinaryPrimitives.WriteUInt64LittleEndian(bytes, Magic);
        BinaryPrimitives.WriteUInt32LittleEndian(bytes.AsSpan(8), Version);
        BinaryPrimitives.WriteUInt32LittleEndian(bytes.AsSpan(12), (uint)Kind);
        long[] words =
        [
            Id, Number, Previous, HeadOffset, HeadLength, TableOffset, TableCount, FilesOffset, FilesLength,
            BodiesCount,
        ];
        for (int i = 0; i < words.Length; i++)
        {
            BinaryPrimitives.WriteInt64LittleEndian(bytes.AsSpan(16 + (8 * i)), words[i]);
        }

        BinaryPrimitives.WriteUInt128LittleEndian(bytes.AsSpan(96), RootHash);
        BinaryPrimitives.WriteUInt128LittleEndian(
            bytes.AsSpan(HashedBytes), PageHash.Of(bytes.AsSpan(0, HashedBytes)));
        return bytes;
    }
}
