namespace Ccr.Artemis;

/// <summary>
/// Captures the files in the --files directories during the pause, whichever process changes them. An unchanged file
/// costs one stat, unless its file system does not timestamp every write.
/// </summary>
internal static class DirectoryCapture
{
    /// <summary>Adds what lies in the directories to the files that the program itself has open.</summary>
    /// <param name="inside">What lies there.</param>
    /// <param name="before">The checkpoint that this one builds on, or null.</param>
    /// <param name="files">Those that are captured already.</param>
    /// <param name="reader">Reads what may have changed.</param>
    internal static void Read(
        List<(string Path, FileState State)> inside, CheckpointImage? before, List<CapturedFile> files,
        FileReader reader)
    {
        foreach (string embedded in ReservedDirectories.Embedded(files.Select(file => file.Version)))
        {
            string? parent = Path.GetDirectoryName(embedded);
            inside.AddRange(inside.Exists(one => one.Path == parent) ? Inside([embedded], "") : []);
        }

        HashSet<FileKey> seen = [.. files.Select(file => file.Version.Key)];
        foreach ((string path, FileState state) in inside.Where(one => seen.Add(one.State.Key)))
        {
            if (state.IsPlain)
            {
                files.Add(ReadOne(path, state, CaptureFlags.None, before, reader));
            }
            else if (DirectoryStructure.Read(path, state) is { } shape)
            {
                files.Add(shape);
            }
        }
    }

    /// <summary>What was made since a checkpoint is moved aside. Reserved directories stay as they are.</summary>
    internal static void MoveOthers(
        IReadOnlyList<string> folders, string own, CheckpointImage image, DisplacedFiles displaced,
        FileMetadata? metadata = null)
    {
        List<string> reserved = [];
        List<(string Path, FileState State)> inside = Inside(folders, own, reserved);
        ReservedDirectories.DropFrom(image, folders, reserved);
        if (metadata is not null)
        {
            IEnumerable<string> embedded = ReservedDirectories.Embedded(image.Files.Values.Select(one => one.Version));
            inside.AddRange(Inside([.. embedded.Intersect(reserved)], "", reserved));
        }

        new StaleNames(folders, image, metadata).Move(inside, reserved, displaced);
    }

    /// <summary>Some directories, and all that is in them.</summary>
    /// <param name="folders">Full paths.</param>
    /// <param name="own">The group's own directory, which is no part of them.</param>
    /// <param name="reserved">Receives the <see cref="ReservedDirectories"/> that were left out.</param>
    internal static List<(string Path, FileState State)> Inside(
        IReadOnlyList<string> folders, string own, List<string>? reserved = null)
    {
        FileKey? groups = folders.Count == 0 ? null : FileState.Behind(Path.GetDirectoryName(own) ?? "")?.Key;
        return [.. folders.SelectMany(WithAllIn)];

        IEnumerable<(string Path, FileState State)> WithAllIn(string folder) =>
            FileState.Behind(folder) is { IsFolder: true } state
                ? NamedFiles.AllIn(folder, IsReserved).Append((Path.TrimEndingDirectorySeparator(folder), state))
                : [];

        bool IsReserved((string Path, FileState State) folder, List<string> names)
        {
            bool isReserved = folder.State.Key == groups || ReservedDirectories.Is(folder.Path, names);
            reserved?.AddRange(isReserved ? [folder.Path] : []);
            return isReserved;
        }
    }

    /// <summary>Reads a file that the program itself has not open, unless it holds what it held.</summary>
    internal static CapturedFile ReadOne(
        string path, FileState state, CaptureFlags flags, CheckpointImage? earlier, FileReader reader)
    {
        FileImage? image = earlier?.Files.GetValueOrDefault(state.Key);
        FileVersion? before = image?.Version;
        bool same = before is not null && FileCapture.IsAsBefore(before, state.Size, state.ChangedNs)
            && (flags != CaptureFlags.None // the server's own files are never mapped for writing
                || FileCapture.IsDated(reader.Systems, state.Device, path, before.Flags, flags));
        CapturedFile captured = new()
        {
            State = state,
            Version = new FileVersion
            {
                Key = state.Key,
                Path = path,
                Size = state.Size,
                ChangedNs = state.ChangedNs,
                CapturedAtNs = same ? before!.CapturedAtNs : FileCapture.NowNs,
                Mode = (uint)state.Rights,
                Flags = flags,
                Capture = 0,
                Changed = [],
            },
        };
        if (!same)
        {
            reader.Take(FileCapture.Open(path, path), state, captured, image);
        }

        return captured;
    }
}
