using System.Runtime.InteropServices;
using System.Text;

namespace Ccr.Artemis;

/// <summary>Identifies a file across renames. A checkpoint's files are indexed by it.</summary>
internal readonly record struct FileKey(ulong Device, ulong Inode);

/// <summary>
/// One file as a segment stores it: its attributes, and the page-sized blocks that differ from the previous checkpoint.
/// The last block is padded with zeros.
/// </summary>
internal sealed record FileVersion
{
    private const int UsualBytes = 256; // of the attributes and the path

    internal required FileKey Key { get; init; }

    internal required string Path { get; init; }

    /// <summary>The path without the target that follows it for a symbolic link.</summary>
    internal string Name => Path.IndexOf('\0', StringComparison.Ordinal) is >= 0 and int end ? Path[..end] : Path;

    internal required long Size { get; init; }

    /// <summary>The kernel's time of change (ctime), which no program can set.</summary>
    internal required long ChangedNs { get; init; }

    /// <summary>When it was looked at, by the same clock.</summary>
    internal required long CapturedAtNs { get; init; }

    internal required uint Mode { get; init; }

    internal required CaptureFlags Flags { get; init; }

    /// <summary>1 + the index in SECTION_CAPTURES, or 0: the program does not hold it open at the moment.</summary>
    internal required int Capture { get; init; }

    internal required PageEntry[] Changed { get; init; }

    /// <summary>Where the last block of so many bytes ends.</summary>
    internal static long EndOf(long size) =>
        (size + JacketProtocol.PageBytes - 1) / JacketProtocol.PageBytes * JacketProtocol.PageBytes;

    internal static FileVersion[] ReadAll(ReadOnlySpan<byte> bytes)
    {
        using BinaryReader reader = new(new MemoryStream(bytes.ToArray()), Encoding.UTF8);
        FileVersion[] all = new FileVersion[bytes.Length == 0 ? 0 : reader.ReadInt32()];
        for (int i = 0; i < all.Length; i++)
        {
            all[i] = Read(reader);
        }

        return all;
    }

    internal static byte[] WriteAll(IReadOnlyList<FileVersion> versions)
    {
        MemoryStream bytes = new(versions.Sum(one => (one.Changed.Length * PageEntry.Bytes) + UsualBytes));
        using BinaryWriter writer = new(bytes, Encoding.UTF8);
        writer.Write(versions.Count);
        foreach (FileVersion version in versions)
        {
            version.Write(writer);
        }

        return bytes.ToArray();
    }

    private static FileVersion Read(BinaryReader reader) => new()
    {
        Key = new FileKey(reader.ReadUInt64(), reader.ReadUInt64()),
        Size = reader.ReadInt64(),
        ChangedNs = reader.ReadInt64(),
        CapturedAtNs = reader.ReadInt64(),
        Mode = reader.ReadUInt32(),
        Flags = (CaptureFlags)reader.ReadUInt32(),
        Capture = reader.ReadInt32(),
        Path = FileNames.Read(reader.ReadBytes(reader.ReadInt32())),
        Changed = ReadBlocks(reader),
    };

    private static PageEntry[] ReadBlocks(BinaryReader reader)
    {
        PageEntry[] blocks = GC.AllocateUninitializedArray<PageEntry>(reader.ReadInt32());
        reader.ReadExactly(MemoryMarshal.AsBytes(blocks.AsSpan()));
        return blocks;
    }

    private void Write(BinaryWriter writer)
    {
        writer.Write(Key.Device);
        writer.Write(Key.Inode);
        writer.Write(Size);
        writer.Write(ChangedNs);
        writer.Write(CapturedAtNs);
        writer.Write(Mode);
        writer.Write((uint)Flags);
        writer.Write(Capture);
        byte[] path = FileNames.Octets(Path);
        writer.Write(path.Length);
        writer.Write(path);
        writer.Write(Changed.Length);
        writer.Write(MemoryMarshal.AsBytes(Changed.AsSpan()));
    }
}
