namespace Ccr.Artemis;

/// <summary>Stores a list of the server's own as a file of a checkpoint. Earlier releases keep and skip it.</summary>
internal static class AttachedFile
{
    private const int Page = JacketProtocol.PageBytes;

    internal static CapturedFile Of(FileKey key, byte[] bytes)
    {
        Array.Resize(ref bytes, (int)FileVersion.EndOf(bytes.Length));
        return new() { Version = FileManifest.Describe(key, bytes.Length, []), Chunks = { new FileChunk(0, bytes) } };
    }

    /// <summary>Null if the checkpoint does not have it.</summary>
    /// <exception cref="InvalidDataException">It is damaged.</exception>
    internal static BinaryReader? Open(FileImage? file, SegmentStore segments)
    {
        if (file is not { IsManifest: true })
        {
            return null;
        }

        byte[] bytes = new byte[FileVersion.EndOf(file.Version.Size)];
        foreach (PageEntry block in file.Blocks.InOrder().Span)
        {
            Span<byte> page = bytes.AsSpan((int)block.Address, Page);
            if (!block.Place.IsZero && (!segments.TryRead(block.Place, page) || PageHash.Of(page) != block.Hash))
            {
                throw new InvalidDataException($"The list of files in segment {block.Place.File} is damaged.");
            }
        }

        return new BinaryReader(new MemoryStream(bytes));
    }

    internal static void RequireVersion(this BinaryReader reader, int version)
    {
        if (reader.ReadInt32() != version)
        {
            throw new InvalidDataException("The group lists its files in a newer format. Use the Ccr that wrote it.");
        }
    }

    internal static FileKey ReadKey(this BinaryReader reader) => new(reader.ReadUInt64(), reader.ReadUInt64());

    internal static byte[] ReadCounted(this BinaryReader reader) => reader.ReadBytes(reader.ReadInt32());

    internal static string ReadPath(this BinaryReader reader) => FileNames.Read(reader.ReadCounted());

    internal static void WriteKey(this BinaryWriter writer, FileKey key)
    {
        writer.Write(key.Device);
        writer.Write(key.Inode);
    }

    internal static void WriteCounted(this BinaryWriter writer, ReadOnlySpan<byte> bytes)
    {
        writer.Write(bytes.Length);
        writer.Write(bytes);
    }

    internal static void WritePath(this BinaryWriter writer, string path) =>
        writer.WriteCounted(FileNames.Octets(path));
}
