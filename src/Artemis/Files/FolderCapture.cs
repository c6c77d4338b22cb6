namespace Ccr.Artemis;

/// <summary>
/// The files of some folders as part of a checkpoint, whoever changes them, open or not. They are read while the
/// program stands; one that has not changed costs no more than a look.
/// </summary>
internal static class FolderCapture
{
    /// <summary>Adds what lies in the folders to the files that the program itself has open.</summary>
    /// <param name="plain">What lies there.</param>
    /// <param name="before">The checkpoint that this one builds on, or null.</param>
    /// <param name="files">Those that are captured already.</param>
    /// <param name="reader">Reads what may have changed.</param>
    internal static void Read(
        List<(string Path, FileState State)> plain, CheckpointImage? before, List<CapturedFile> files,
        FileReader reader)
    {
        HashSet<FileKey> seen = [.. files.Select(file => file.Version.Key)];
        foreach ((string path, FileState state) in plain)
        {
            if (seen.Add(state.Key))
            {
                files.Add(ReadOne(path, state, CaptureFlags.None, before, reader));
            }
        }
    }

    /// <summary>What was made since a checkpoint is moved aside.</summary>
    internal static void MoveOthers(IReadOnlyList<string> folders, string own, CheckpointImage image, Aside aside)
    {
        HashSet<string> paths = [.. image.Files.Values.Select(file => file.Version.Path)];
        foreach ((string path, FileState state) in Plain(folders, own))
        {
            if (!paths.Contains(path) && !image.Files.ContainsKey(state.Key))
            {
                aside.Take(path, state);
            }
        }
    }

    /// <summary>The plain files in some folders.</summary>
    /// <param name="folders">Full paths.</param>
    /// <param name="own">The group's own folder, which is no part of them.</param>
    internal static List<(string Path, FileState State)> Plain(IReadOnlyList<string> folders, string own)
    {
        string inOwn = own + Path.DirectorySeparatorChar;
        return [.. folders.Where(Directory.Exists).SelectMany(NamedFiles.AllIn)
            .Where(file => file.State.IsPlain && !file.Path.StartsWith(inOwn, StringComparison.Ordinal))];
    }

    /// <summary>Reads a file that the program itself has not open, unless it holds what it held.</summary>
    internal static CapturedFile ReadOne(
        string path, FileState state, CaptureFlags flags, CheckpointImage? earlier, FileReader reader)
    {
        FileImage? image = earlier?.Files.GetValueOrDefault(state.Key);
        FileVersion? before = image?.Version;
        bool same = before is not null && FileCapture.IsAsBefore(before, state.Size, state.ChangedNs);
        CapturedFile captured = new()
        {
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
