namespace Ccr.Artemis;

/// <summary>How a program uses a file that it does not write.</summary>
[Flags]
internal enum FileUse
{
    None = 0,
    Open = 1,
    MappedShared = 2,
    MappedPrivate = 4,
    Executed = 8,
}

/// <summary>A file whose content is in a pack.</summary>
/// <param name="Path">Where the program found it first. It may have a copy from an earlier restart.</param>
/// <param name="Stamp">What the headers of the processes call it.</param>
/// <param name="BornNs">As in <see cref="FileId"/>.</param>
/// <param name="Rights">As in st_mode.</param>
/// <param name="Use">How the program uses it.</param>
/// <param name="Content">Its hash, under which the pack has it.</param>
/// <param name="Pack">The segment.</param>
internal sealed record PackedFile(
    string Path, FileStamp Stamp, long BornNs, int Rights, FileUse Use, FileKey Content, long Pack);

/// <summary>
/// What a checkpoint needs beside its pages and the files that the program writes. It is stored as a file of the
/// checkpoint, so it costs one table entry while it is unchanged.
/// </summary>
internal sealed class FileManifest
{
    private const int Version = 1;
    private const int Page = JacketProtocol.PageBytes;

    private static readonly FileKey ContentKey = new(0, 1), ReferencesKey = new(0, 2);

    internal List<PackedFile> Files { get; } = [];

    /// <summary>The directories that a restart needs, with their permissions. Each follows its parent.</summary>
    internal OrderedDictionary<string, int> Directories { get; } = [];

    /// <summary>The directories from which the program may load more files.</summary>
    internal SortedSet<string> Installation { get; } = new(StringComparer.Ordinal);

    internal long[] Packs => [.. Files.Select(file => file.Pack).Distinct()];

    /// <summary>Null if the checkpoint was taken by a jacket or a server of release 0.2.0 or earlier.</summary>
    /// <exception cref="InvalidDataException">It is damaged, or of a later version.</exception>
    internal static FileManifest? Of(CheckpointImage image, SegmentStore segments)
    {
        using BinaryReader? reader = AttachedFile.Open(image.Files.GetValueOrDefault(ContentKey), segments);
        return reader is null ? null : reader.ReadInt32() == Version ? Read(reader) : throw new InvalidDataException(
            $"Checkpoint {image.Number} lists its files in a newer format. Use the Ccr that took it.");
    }

    /// <summary>
    /// The list, and a file with one block of each pack. That makes the packs ordinary dependencies of the checkpoint's
    /// segment, which a backup of any release receives and keeps.
    /// </summary>
    internal CapturedFile[] ToFiles()
    {
        byte[] bytes = ToBytes();
        PageEntry[] references = [.. Packs.Select(FilePacks.ReferenceTo)];
        return
        [
            new() { Version = Describe(ContentKey, bytes.Length, []), Chunks = { new FileChunk(0, bytes) } },
            new() { Version = Describe(ReferencesKey, references.Length * (long)Page, references) },
        ];
    }

    /// <summary>A file without a name. A restart of an older release writes it aside, and deletes it.</summary>
    internal static FileVersion Describe(FileKey key, long size, PageEntry[] blocks) => new()
    {
        Key = key,
        Path = "",
        Size = size,
        ChangedNs = 0,
        CapturedAtNs = 0,
        Mode = (uint)(UnixFileMode.UserRead | UnixFileMode.UserWrite),
        Flags = CaptureFlags.Unlinked | CaptureFlags.Manifest,
        Capture = 0,
        Changed = blocks,
    };

    private static FileManifest Read(BinaryReader reader)
    {
        FileManifest manifest = new();
        for (int left = reader.ReadInt32(); left > 0; left--)
        {
            manifest.Files.Add(new PackedFile(
                Path(), new FileStamp(Key(), reader.ReadInt64(), reader.ReadInt64()), reader.ReadInt64(),
                reader.ReadInt32(), (FileUse)reader.ReadInt32(), Key(), reader.ReadInt64()));
        }

        for (int left = reader.ReadInt32(); left > 0; left--)
        {
            manifest.Directories.Add(Path(), reader.ReadInt32());
        }

        for (int left = reader.ReadInt32(); left > 0; left--)
        {
            manifest.Installation.Add(Path());
        }

        return manifest;

        string Path() => FileNames.Read(reader.ReadBytes(reader.ReadInt32()));
        FileKey Key() => new(reader.ReadUInt64(), reader.ReadUInt64());
    }

    private static void Write(BinaryWriter writer, PackedFile file)
    {
        Write(writer, file.Path);
        writer.Write(file.Stamp.Key.Device);
        writer.Write(file.Stamp.Key.Inode);
        writer.Write(file.Stamp.Size);
        writer.Write(file.Stamp.WrittenNs);
        writer.Write(file.BornNs);
        writer.Write(file.Rights);
        writer.Write((int)file.Use);
        writer.Write(file.Content.Device);
        writer.Write(file.Content.Inode);
        writer.Write(file.Pack);
    }

    private static void Write(BinaryWriter writer, string path)
    {
        byte[] bytes = FileNames.Octets(path);
        writer.Write(bytes.Length);
        writer.Write(bytes);
    }

    private byte[] ToBytes()
    {
        MemoryStream bytes = new(Page);
        using BinaryWriter writer = new(bytes);
        writer.Write(Version);
        writer.Write(Files.Count);
        Files.ForEach(file => Write(writer, file));
        writer.Write(Directories.Count);
        foreach ((string path, int rights) in Directories)
        {
            Write(writer, path);
            writer.Write(rights);
        }

        writer.Write(Installation.Count);
        foreach (string path in Installation)
        {
            Write(writer, path);
        }

        bytes.SetLength(FileVersion.EndOf(bytes.Length));
        return bytes.ToArray();
    }
}
