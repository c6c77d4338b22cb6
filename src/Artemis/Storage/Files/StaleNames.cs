namespace Ccr.Artemis;

/// <summary>
/// Moves aside what the --files directories have and the checkpoint lacks, or has as another kind of file. The
/// checkpoint's inode numbers may be those of another machine, so they are never compared with this one's.
/// </summary>
internal sealed class StaleNames
{
    private const int OwnersRights = 0x1C0;

    private readonly Dictionary<string, FileMetadata.Name> _wanted = [];
    private readonly Dictionary<FileKey, FileKey> _reused = []; // a file here, and which of the checkpoint it becomes
    private readonly string[] _roots;
    private readonly bool _knowsAllNames;

    internal StaleNames(IReadOnlyList<string> roots, CheckpointImage image, FileMetadata? metadata)
    {
        (_roots, _knowsAllNames) = ([.. roots.Select(Path.TrimEndingDirectorySeparator)], metadata is not null);
        foreach (FileMetadata.Name name in FileMetadata.NamesOf(image).Concat(metadata?.Names ?? []))
        {
            _wanted[name.Path] = name;
            if (FileState.Under(name.Path) is { } there && there.Kind == name.Kind)
            {
                _reused.TryAdd(there.Key, name.Key);
            }
        }
    }

    /// <param name="inside">What is there, each directory before its entries.</param>
    /// <param name="reserved">Directories that stay, with those above them.</param>
    /// <param name="displaced">Takes the rest.</param>
    internal void Move(List<(string Path, FileState State)> inside, List<string> reserved, DisplacedFiles displaced)
    {
        List<(string Path, FileState State)> stale = inside.FindAll(one => IsStale(one.Path, one.State));
        string[] staying =
            [.. reserved, .. _roots, .. stale.Where(one => one.State.IsFolder && IsMount(one)).Select(one => one.Path)];
        stale.RemoveAll(one => staying.Any(path => SystemPaths.IsIn(path, one.Path)));
        foreach ((string path, FileState state) in stale)
        {
            MakeWritable(SystemPaths.ParentOf(path));
            MakeWritable(path);
            if (state.IsPlain && state.Links > 1 && _reused.ContainsKey(state.Key))
            {
                _ = Libc.unlink(path); // moved aside, it would remain a link to the program's file
            }
        }

        foreach ((string path, _) in stale)
        {
            if (FileState.Under(path) is { } state)
            {
                displaced.Take(path, state);
            }
        }
    }

    private static bool IsMount((string Path, FileState State) folder) =>
        FileStat.Under(folder.Path) is { IsMountRoot: true }
        || FileState.Behind(SystemPaths.ParentOf(folder.Path))?.Device != folder.State.Device;

    private static void MakeWritable(string path)
    {
        if (FileState.Under(path) is { IsFolder: true } folder && (folder.Rights & OwnersRights) != OwnersRights)
        {
            _ = Libc.chmod(path, (uint)(folder.Rights | OwnersRights));
        }
    }

    private bool IsStale(string path, FileState there)
    {
        if (_wanted.TryGetValue(path, out FileMetadata.Name? name))
        {
            return name.Kind == FileState.Folder
                ? !there.IsFolder && !LeadsOut(path)
                : there.Kind != name.Kind || _reused.GetValueOrDefault(there.Key) != name.Key;
        }

        // Earlier releases stored one name of each file, and no pipes. The first ones stored no directories either.
        return there.IsPlain
            ? _knowsAllNames || !_reused.ContainsKey(there.Key)
            : (_knowsAllNames || there.Kind is FileState.Folder or FileState.Link)
                && _roots.Any(root => SystemPaths.IsIn(path, root) && _wanted.ContainsKey(root));
    }

    /// <summary>This machine may keep a directory elsewhere, behind a symbolic link.</summary>
    private bool LeadsOut(string link) => FileState.Behind(link) is { IsFolder: true }
        && !_roots.Any(root => SystemPaths.IsIn(NamedFiles.RealPath(link), NamedFiles.RealPath(root)));
}
