using System.Security.Cryptography;
using System.Text;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.Resources.Files.Store;

namespace Ccr.Resources.Files.Redo;

/// <summary>
/// The octets of images and outcomes: a prelude (magic, length and CRC-32C of the head), the head, and, for images,
/// the new contents one after the other, each covered by its checksum in the head. See ../README.md.
/// </summary>
internal static class RedoCodec
{
    /// <summary>Octets before the head.</summary>
    internal const int PreludeOctets = 16;

    /// <summary>The format of the images that this release writes.</summary>
    internal const int Format = 3;
    private const int HeadOctetsMax = 256 << 20;
    private const int RangesMax = FileLimits.BranchOctetsMax / BaseSectors.SectorOctets;
    private const long ImageMagic = 0x33_4F_44_45_52_52_43_43; // CCRREDO3
    private const long PointerMagic = 0x31_45_4C_49_46_52_43_43; // CCRFILE1
    private const long SmallFilesMagic = 0x32_4F_44_45_52_52_43_43; // CCRREDO2
    private const long WholeFilesMagic = 0x31_4F_44_45_52_52_43_43; // CCRREDO1
    private const long OutcomeMagic = 0x31_54_55_4F_52_52_43_43;

    /// <summary>An image as its prelude and head, and then its contents, which are not copied.</summary>
    internal static List<ReadOnlyMemory<byte>> WriteImage(RedoImage image) =>
    [
        Frame(ImageMagic, writer => WriteHead(writer, image)),
        .. image.Entries.SelectMany(entry => entry.Ranges).Select(range => range.Content),
    ];

    /// <summary>The record of an image that has a file of its own: its head, without entries.</summary>
    internal static byte[] WritePointer(RedoImage image) =>
        Frame(PointerMagic, writer => WriteHead(writer, image with { Entries = [], Folders = [] }));

    internal static bool IsPointer(ReadOnlySpan<byte> octets) => MagicOf(octets) == PointerMagic;

    /// <summary>True for an image of a release up to 0.7.0.</summary>
    internal static bool IsFormer(ReadOnlySpan<byte> octets) => MagicOf(octets) is SmallFilesMagic or WholeFilesMagic;

    /// <summary>An outcome, whole.</summary>
    internal static byte[] WriteOutcome(KeptOutcome outcome) => Frame(OutcomeMagic, writer =>
    {
        WriteKey(writer, outcome.Key, outcome.Promised);
        writer.Write(outcome.OnePhase);
        writer.Write((byte)outcome.Outcome);
        writer.Write(outcome.Text);
    });

    /// <summary>The length of the head that follows a prelude; 0 when it is none.</summary>
    internal static int HeadLength(ReadOnlySpan<byte> prelude)
    {
        int length = prelude.Length < PreludeOctets ? 0 : BitConverter.ToInt32(prelude[8..]);
        return length is > 0 and <= HeadOctetsMax ? length : 0;
    }

    /// <summary>Reads prelude and head of an image, its contents left out; null when they are damaged.</summary>
    internal static RedoImage? ReadHead(ReadOnlyMemory<byte> octets) =>
        Unframe(octets.Span, IsPointer(octets.Span) ? PointerMagic : ImageMagic, reader => ReadHead(reader, ReadEntry))
        ?? Unframe(octets.Span, SmallFilesMagic, reader => ReadHead(reader, ReadSmallFile) with { Format = 2 })
        ?? Unframe(octets.Span, WholeFilesMagic, reader => ReadHead(reader, ReadWholeFile) with { Format = 1 });

    /// <summary>Reads an image with its contents; null when it is damaged.</summary>
    internal static RedoImage? ReadImage(ReadOnlyMemory<byte> octets)
    {
        if (ReadHead(octets) is not { } image)
        {
            return null;
        }

        octets = octets[(PreludeOctets + HeadLength(octets.Span))..];
        List<RedoEntry> entries = [];
        foreach (RedoEntry entry in image.Entries)
        {
            List<RedoRange> ranges = [];
            foreach (RedoRange range in entry.Ranges)
            {
                if (range.Length > octets.Length || !IsWhole(range, octets.Span[..range.Length]))
                {
                    return null;
                }

                ranges.Add(range with { Content = octets[..range.Length] });
                octets = octets[range.Length..];
            }

            entries.Add(entry with { Ranges = ranges });
        }

        return image with { Entries = entries };
    }

    private static long MagicOf(ReadOnlySpan<byte> octets) =>
        octets.Length < PreludeOctets ? 0 : BitConverter.ToInt64(octets);

    private static byte[] ChecksumOf(ReadOnlySpan<byte> content) => BitConverter.GetBytes(Crc32C.Of(content));

    private static bool IsWhole(RedoRange range, ReadOnlySpan<byte> content) => content.IsEmpty
        || range.Checksum.AsSpan().SequenceEqual(
            range.Checksum.Length == SHA256.HashSizeInBytes ? SHA256.HashData(content) : ChecksumOf(content));

    private static void WriteHead(BinaryWriter writer, RedoImage image)
    {
        WriteKey(writer, image.Key, image.Promised);
        writer.Write(image.Decided);
        writer.Write(image.Entries.Count);
        foreach (RedoEntry entry in image.Entries)
        {
            writer.Write(entry.Path.Text);
            writer.Write((byte)entry.Kind);
            writer.Write(entry.BaseSize);
            writer.Write(entry.Length);
            writer.Write(entry.Ranges.Count);
            foreach (RedoRange range in entry.Ranges)
            {
                writer.Write(range.Offset);
                writer.Write(range.Length);
                writer.Write(range.BaseLength);
                WriteOctets(writer, range.Sectors.Sums);
                WriteOctets(writer, range.Sectors.Edge);
                WriteOctets(writer, ChecksumOf(range.Content.Span));
            }

            writer.Write(entry.From?.Text ?? "");
            writer.Write(entry.Stamp is not null);
            if (entry.Stamp is { } stamp)
            {
                writer.Write(stamp.Inode);
                writer.Write(stamp.BornNs);
                writer.Write(stamp.ModifiedNs);
            }
        }

        writer.Write(image.Folders.Count);
        foreach (string folder in image.Folders)
        {
            writer.Write(folder);
        }
    }

    private static RedoImage ReadHead(BinaryReader reader, Func<BinaryReader, FilePath, RedoKind, RedoEntry> readEntry)
    {
        (BranchKey key, ManagerIdentity promised) = ReadKey(reader);
        bool decided = reader.ReadBoolean();
        RedoEntry[] entries = new RedoEntry[Checked(reader.ReadInt32(), FileLimits.FilesPerActionMax)];
        for (int i = 0; i < entries.Length; i++)
        {
            entries[i] = readEntry(reader, FilePath.Parse(reader.ReadString()), (RedoKind)reader.ReadByte());
        }

        return new RedoImage(key, promised, decided, entries) { Folders = ReadFolders(reader) };
    }

    private static RedoEntry ReadEntry(BinaryReader reader, FilePath path, RedoKind kind) =>
        ReadRanges(reader, path, kind, reader.ReadInt64) with
        {
            From = reader.ReadString() is { Length: > 0 } from ? FilePath.Parse(from) : null,
            Stamp = reader.ReadBoolean() ? new(reader.ReadUInt64(), reader.ReadInt64(), reader.ReadInt64()) : null,
        };

    /// <summary>An entry of format 2, whose sizes and offsets have four bytes.</summary>
    private static RedoEntry ReadSmallFile(BinaryReader reader, FilePath path, RedoKind kind) =>
        ReadRanges(reader, path, kind, () => ReadSize(reader));

    private static RedoEntry ReadRanges(BinaryReader reader, FilePath path, RedoKind kind, Func<long> readOffset)
    {
        long baseSize = readOffset(), length = readOffset();
        RedoRange[] ranges = new RedoRange[Checked(reader.ReadInt32(), RangesMax)];
        for (int i = 0; i < ranges.Length; i++)
        {
            ranges[i] = new(readOffset(), ReadSize(reader), ReadSize(reader), ReadSectors(reader), default)
            {
                Checksum = ReadOctets(reader),
            };
        }

        return new RedoEntry(path, kind, baseSize, length, ranges);
    }

    /// <summary>An entry of format 1, which holds the whole new file.</summary>
    private static RedoEntry ReadWholeFile(BinaryReader reader, FilePath path, RedoKind kind)
    {
        _ = (reader.ReadBoolean(), reader.ReadUInt64()); // whether the base existed, and its inode
        int baseSize = (int)reader.ReadInt64();
        byte[] baseHash = ReadOctets(reader);
        BaseSectors sectors = ReadSectors(reader);
        byte[] hash = ReadOctets(reader);
        RedoRange whole = new(0, ReadSize(reader), baseSize, sectors, default) { Checksum = hash };
        return new RedoEntry(path, kind, baseSize, whole.Length, [whole]) { BaseHash = baseHash };
    }

    private static BaseSectors ReadSectors(BinaryReader reader) => new(ReadOctets(reader), ReadOctets(reader));

    private static int ReadSize(BinaryReader reader) => Checked(reader.ReadInt32(), int.MaxValue);

    /// <summary>Images of older versions end before them.</summary>
    private static string[] ReadFolders(BinaryReader reader)
    {
        if (reader.BaseStream.Position == reader.BaseStream.Length)
        {
            return [];
        }

        const int FoldersMax = FileLimits.FilesPerActionMax * FileLimits.PathPartsMax;
        string[] folders = new string[Checked(reader.ReadInt32(), FoldersMax)];
        for (int i = 0; i < folders.Length; i++)
        {
            folders[i] = FilePath.Parse(reader.ReadString()).Text;
        }

        return folders;
    }

    /// <summary>Reads an outcome; null when it is damaged.</summary>
    internal static KeptOutcome? ReadOutcome(ReadOnlyMemory<byte> value) => Unframe(value.Span, OutcomeMagic, reader =>
    {
        (BranchKey key, ManagerIdentity promised) = ReadKey(reader);
        bool onePhase = reader.ReadBoolean();
        return new KeptOutcome(key, promised, onePhase, (DoneOutcome)reader.ReadByte(), reader.ReadString());
    });

    private static byte[] Frame(long magic, Action<BinaryWriter> writeHead)
    {
        using MemoryStream octets = new();
        using BinaryWriter writer = new(octets, Encoding.UTF8);
        writer.Write(new byte[PreludeOctets]);
        writeHead(writer);
        writer.Flush();
        byte[] frame = octets.ToArray();
        BitConverter.TryWriteBytes(frame, magic);
        BitConverter.TryWriteBytes(frame.AsSpan(8), frame.Length - PreludeOctets);
        BitConverter.TryWriteBytes(frame.AsSpan(12), Crc32C.Of(frame.AsSpan(PreludeOctets)));
        return frame;
    }

    private static T? Unframe<T>(ReadOnlySpan<byte> octets, long magic, Func<BinaryReader, T> readHead)
        where T : class
    {
        int length = HeadLength(octets);
        if (length == 0 || octets.Length < PreludeOctets + length || BitConverter.ToInt64(octets) != magic
            || BitConverter.ToUInt32(octets[12..]) != Crc32C.Of(octets.Slice(PreludeOctets, length)))
        {
            return null;
        }

        using BinaryReader reader = new(new MemoryStream(octets.Slice(PreludeOctets, length).ToArray()), Encoding.UTF8);
        try
        {
            return readHead(reader);
        }
        catch (Exception damaged) when (damaged is IOException or FormatException or StoreRefusedException)
        {
            return null;
        }
    }

    private static void WriteKey(BinaryWriter writer, BranchKey key, ManagerIdentity promised)
    {
        writer.Write(key.Action.ToString());
        writer.Write(key.Branch.ToString());
        writer.Write(promised.Node.Value);
        Span<byte> log = stackalloc byte[LogIdentity.Octets];
        promised.Log.Write(log);
        writer.Write(log);
        writer.Write(promised.Epoch);
    }

    private static (BranchKey Key, ManagerIdentity Promised) ReadKey(BinaryReader reader)
    {
        bool named = AtomicActionId.TryParse(reader.ReadString(), out AtomicActionId? action)
            & BranchId.TryParse(reader.ReadString(), out BranchId? branch)
            & NodeName.TryParse(reader.ReadString(), out NodeName node);
        if (!named)
        {
            throw new FormatException("The head names no action, branch and node.");
        }

        LogIdentity log = LogIdentity.Read(reader.ReadBytes(LogIdentity.Octets));
        return (new BranchKey(action!, branch!), new ManagerIdentity(node, log, reader.ReadUInt32()));
    }

    private static void WriteOctets(BinaryWriter writer, byte[] octets)
    {
        writer.Write(octets.Length);
        writer.Write(octets);
    }

    private static byte[] ReadOctets(BinaryReader reader) =>
        reader.ReadBytes(Checked(reader.ReadInt32(), HeadOctetsMax));

    private static int Checked(int length, int max) => length >= 0 && length <= max
        ? length
        : throw new FormatException("A length in the head is out of its range.");
}
