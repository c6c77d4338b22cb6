namespace Ccr.Artemis;

/// <summary>What a checkpoint knows of its files besides one path, the permissions and the content.</summary>
internal sealed class FileMetadata
{
    private const int Version = 1;

    private static readonly FileKey Key = new(0, 3);

    internal Dictionary<FileKey, Entry> Files { get; } = [];

    /// <summary>Further hard links, and the files that have no content, such as named pipes.</summary>
    internal List<Name> Names { get; } = [];

    /// <summary>What --files was at the checkpoint. Null if that was not recorded.</summary>
    internal IReadOnlyList<string>? Directories { get; private set; }

    internal FileOwners? Owners { get; private set; }

    /// <param name="captured">The checkpoint's files.</param>
    /// <param name="listed">Every name that was captured by its path.</param>
    /// <param name="attributes">Of those.</param>
    /// <param name="directories">The group's --files.</param>
    internal static FileMetadata Of(
        List<CapturedFile> captured, List<(string Path, FileState State)> listed, ExtendedAttributes attributes,
        IReadOnlyList<string> directories)
    {
        FileMetadata metadata = new() { Directories = directories, Owners = FileOwners.Create() };
        Dictionary<FileKey, string> stored = new(captured.Count);
        metadata.Files.EnsureCapacity(captured.Count);
        foreach (CapturedFile file in captured)
        {
            stored[file.Version.Key] = file.Version.Name;
            if (file.Opened is { } state)
            {
                metadata.Files[file.Version.Key] = new(state.WrittenNs, state.ChangedNs, state.Id.BornNs, false, []);
                metadata.Owners?.Add(file.Version.Key, state);
            }
        }

        foreach ((string path, FileState state) in listed)
        {
            metadata.Files[state.Key] =
                new(state.WrittenNs, state.ChangedNs, state.Id.BornNs, true, attributes.Of(state.Key));
            metadata.Owners?.Add(state.Key, state);
            if (stored.GetValueOrDefault(state.Key) != path)
            {
                metadata.Names.Add(new Name(path, state.Key, state.Kind, state.Rights));
            }
        }

        return metadata;
    }

    /// <summary>Null if the checkpoint has no files, or was taken by an earlier release.</summary>
    internal static FileMetadata? Of(CheckpointImage image, SegmentStore segments)
    {
        using BinaryReader? reader = AttachedFile.Open(image.Files.GetValueOrDefault(Key), segments);
        if (reader is null)
        {
            return null;
        }

        FileMetadata metadata = new();
        reader.RequireVersion(Version);
        for (int left = reader.ReadInt32(); left > 0; left--)
        {
            metadata.Files[reader.ReadKey()] = new(
                reader.ReadInt64(), reader.ReadInt64(), reader.ReadInt64(), reader.ReadBoolean(), reader.ReadCounted());
        }

        for (int left = reader.ReadInt32(); left > 0; left--)
        {
            metadata.Names.Add(new Name(reader.ReadPath(), reader.ReadKey(), reader.ReadInt32(), reader.ReadInt32()));
        }

        if (reader.BaseStream.ReadByte() == 1)
        {
            metadata.Directories = [.. Enumerable.Range(0, reader.ReadInt32()).Select(_ => reader.ReadPath())];
            metadata.Owners = FileOwners.Read(reader);
        }

        return metadata;
    }

    /// <summary>The names under which a checkpoint stores its files, directories and symbolic links.</summary>
    internal static IEnumerable<Name> NamesOf(CheckpointImage image) =>
        from file in image.Files.Values
        let version = file.Version
        where file.IsShape || (file.IsOrdinary && !version.Flags.HasFlag(CaptureFlags.Unlinked))
        let kind = !file.IsShape ? FileState.Plain : version.Name == version.Path ? FileState.Folder : FileState.Link
        select new Name(version.Name, version.Key, kind, (int)version.Mode & ~FileState.KindBits);

    internal CapturedFile ToFile()
    {
        MemoryStream bytes = new();
        using BinaryWriter writer = new(bytes);
        writer.Write(Version);
        writer.Write(Files.Count);
        foreach ((FileKey key, Entry file) in Files)
        {
            writer.WriteKey(key);
            writer.Write(file.WrittenNs);
            writer.Write(file.ChangedNs);
            writer.Write(file.BornNs);
            writer.Write(file.IsListed);
            writer.WriteCounted(file.Attributes);
        }

        writer.Write(Names.Count);
        foreach (Name name in Names)
        {
            writer.WritePath(name.Path);
            writer.WriteKey(name.Key);
            writer.Write(name.Kind);
            writer.Write(name.Rights);
        }

        writer.Write(true);
        writer.Write(Directories!.Count);
        foreach (string directory in Directories)
        {
            writer.WritePath(directory);
        }

        Owners?.Write(writer);
        return AttachedFile.Of(Key, bytes.ToArray());
    }

    /// <summary>A file that is not listed is in the checkpoint only because it is open.</summary>
    internal readonly record struct Entry(
        long WrittenNs, long ChangedNs, long BornNs, bool IsListed, byte[] Attributes);

    internal sealed record Name(string Path, FileKey Key, int Kind, int Rights);
}
