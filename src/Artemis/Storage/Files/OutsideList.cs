namespace Ccr.Artemis;

/// <summary>What a checkpoint found at a path of an <see cref="OutsideList"/>.</summary>
internal enum OutsideState : byte
{
    /// <summary>No checkpoint has looked yet.</summary>
    Unknown,
    Open,
    Stored,
    Removed,

    /// <summary>It is too large, or cannot be read.</summary>
    Skipped,
}

/// <summary>
/// The paths outside --files that the program has changed, in this run or an earlier one. A group with a backup
/// replicates them. The list is in each checkpoint, and in the group's directory.
/// </summary>
internal sealed class OutsideList
{
    internal static readonly FileKey Key = new(0, 4);

    private const int Version = 1;
    private const string BootFile = "/proc/sys/kernel/random/boot_id";

    private static string ThisBoot => field ??= File.Exists(BootFile) ? File.ReadAllText(BootFile) : "";

    /// <summary>False after a reboot, which loses temporary files and those that were not flushed.</summary>
    internal bool IsOfThisBoot { get; private set; } = true;

    /// <summary>Names the undo log. Where that is still there, it restores these files.</summary>
    internal Guid History { get; set; } = Guid.NewGuid();

    /// <summary>Whether the jacket has recorded changes since the program's start.</summary>
    internal bool IsComplete { get; set; }

    /// <summary>A new path was created on this machine, so no other has to learn of its removal.</summary>
    internal OrderedDictionary<string, (bool IsNew, OutsideState State)> Paths { get; set; } = [];

    /// <summary>The directories of changed paths for which the list had no room.</summary>
    internal SortedSet<string> Overflow { get; } = new(StringComparer.Ordinal);

    internal static OutsideList? Of(CheckpointImage image, SegmentStore segments)
    {
        using BinaryReader? reader = AttachedFile.Open(image.Files.GetValueOrDefault(Key), segments);
        return reader is null ? null : Read(reader);
    }

    /// <summary>Null if there is none. Release 0.3.0 did not flush the file, so it may be empty.</summary>
    internal static OutsideList? Of(GroupFolder folder)
    {
        byte[] bytes = File.Exists(folder.OutsideFile) ? File.ReadAllBytes(folder.OutsideFile) : [];
        using BinaryReader reader = new(new MemoryStream(bytes));
        return bytes is [not 0, ..] ? Read(reader) : null;
    }

    internal void Save(GroupFolder folder) => DurableFile.Replace(folder.OutsideFile, ToBytes());

    /// <summary>Adds the paths that the undo records after a time name. Returns the time of the last one.</summary>
    internal long AddChanges(GroupFolder folder, UncoveredPaths uncovered, long sinceNs)
    {
        IReadOnlyList<UndoRecord> records = folder.UndoLog.Since(sinceNs);
        foreach (UndoRecord record in records.Reverse())
        {
            if (record.Kind is UndoKind.Moved or UndoKind.Exchanged && NamedFiles.LinkTarget(record.Kept) is { } target)
            {
                AddTree(record.Path, target, isNew: false);
                AddTree(target, target, isNew: record.Kind == UndoKind.Moved);
                AddTree(target, record.Path, isNew: false);
            }

            if (record.Kind != UndoKind.Metadata)
            {
                AddTree(record.Path, record.Path, record.Kind == UndoKind.Nothing);
            }
            else if (uncovered.Contains(record.Path))
            {
                Paths.TryAdd(record.Path, default);
            }
        }

        return records.Count > 0 ? records[0].AtNs : sinceNs;

        // The entries of a new or moved directory have no records of their own.
        void AddTree(string path, string nowAt, bool isNew)
        {
            if (uncovered.Contains(path) && !IsProtectedFile(path))
            {
                foreach (string name in EntriesOf(nowAt, folder).Select(one => path + one[nowAt.Length..])
                    .Where(uncovered.Contains).Prepend(path))
                {
                    Paths.TryAdd(name, (isNew, OutsideState.Unknown));
                }
            }
        }
    }

    internal byte[] ToBytes()
    {
        MemoryStream bytes = new();
        using BinaryWriter writer = new(bytes);
        writer.Write(Version);
        writer.WriteCounted(History.ToByteArray());
        writer.Write(IsComplete);
        writer.Write(ThisBoot);
        writer.Write(Paths.Count);
        foreach ((string path, (bool isNew, OutsideState state)) in Paths)
        {
            writer.WritePath(path);
            writer.Write(isNew);
            writer.Write((byte)state);
        }

        writer.Write(Overflow.Count);
        foreach (string path in Overflow)
        {
            writer.WritePath(path);
        }

        return bytes.ToArray();
    }

    /// <summary>A record is written before its call, which may then be denied.</summary>
    private static bool IsProtectedFile(string path) =>
        FileState.Under(path) is not null && !NamedFiles.Permits(path, Libc.MayWrite)
        && !NamedFiles.Permits(SystemPaths.ParentOf(path), Libc.MayWrite) && !FileRestore.IsOwnAndReadOnly(path);

    private static OutsideList Read(BinaryReader reader)
    {
        reader.RequireVersion(Version);
        OutsideList list = new() { History = new Guid(reader.ReadCounted()), IsComplete = reader.ReadBoolean() };
        list.IsOfThisBoot = reader.ReadString() == ThisBoot;
        for (int left = reader.ReadInt32(); left > 0; left--)
        {
            list.Paths[reader.ReadPath()] = (reader.ReadBoolean(), (OutsideState)reader.ReadByte());
        }

        for (int left = reader.ReadInt32(); left > 0; left--)
        {
            list.Overflow.Add(reader.ReadPath());
        }

        return list;
    }

    private IEnumerable<string> EntriesOf(string path, GroupFolder folder)
    {
        try
        {
            return FileState.Under(path) is { IsFolder: true }
                ? DirectoryCapture.Inside([path], folder.GroupRoot).Select(one => one.Path)
                : [];
        }
        catch (IOException)
        {
            Overflow.Add(path);
            return [];
        }
    }
}
