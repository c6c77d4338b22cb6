using Microsoft.Win32.SafeHandles;

namespace Ccr.Artemis;

/// <summary>
/// Makes the <see cref="FileManifest"/> of each checkpoint, and packs the files that are new. It normally runs after
/// the program has resumed. A file that the previous checkpoint had costs no system call.
/// </summary>
internal sealed class ManifestCapture(GroupStore store)
{
    /// <summary>A larger file that is only open for reading is input, which a restart needs at its path.</summary>
    internal const long OpenBytesMax = 256L << 20;

    private const int CheckpointsInPause = 16;
    private const long SettledNs = 60_000_000_000;
    private const int PathsMax = 1 << 16;

    private readonly Dictionary<string, int> _directoryRights = [];
    private Dictionary<FileStamp, PackedFile> _packed = [];
    private Dictionary<FileKey, FileStamp> _firstSeen = [];
    private int _leftInPause;

    /// <summary>True for a while after a file has changed before it could be read.</summary>
    internal bool NeedsPause => _leftInPause > 0;

    /// <summary>The file that the last call found removed or changed. That checkpoint must not be prepared.</summary>
    internal string? Missed { get; private set; }

    /// <summary>Returns the files to add to the checkpoint. Their packs stay until the next call.</summary>
    /// <param name="pid">The process that has the descriptors.</param>
    /// <param name="processes">Empty for an old jacket.</param>
    /// <param name="captured">The files that the checkpoint has already.</param>
    internal CapturedFile[] Read(int pid, List<ProcessResources> processes, List<CapturedFile> captured)
    {
        Missed = null;
        if (processes.Count == 0)
        {
            return [];
        }

        NamedResources named = new(processes);
        FileManifest manifest = new();
        AddFiles(manifest, pid, named, captured);
        if (_directoryRights.Count > PathsMax)
        {
            _directoryRights.Clear();
        }

        foreach (string path in named.Parents.Concat(named.Existing))
        {
            AddDirectory(manifest, path);
        }

        AddInstallation(manifest, processes);
        _leftInPause = Missed is null ? Math.Max(_leftInPause - 1, 0) : CheckpointsInPause;
        return manifest.ToFiles();
    }

    private void AddFiles(FileManifest manifest, int pid, NamedResources named, List<CapturedFile> captured)
    {
        using FilePacks packs = new(store);
        Dictionary<FileStamp, PackedFile> packed = [];
        Dictionary<FileKey, FileStamp> seen = [];
        HashSet<FileKey>? restored = null;
        foreach ((FileStamp stamp, UsedFile used) in named.Files)
        {
            PackedFile? file = _packed.GetValueOrDefault(stamp);
            if (file is null && IsWanted(stamp, used.Use, restored ??= [.. captured.Select(one => one.Version.Key)]))
            {
                file = Pack(packs, pid, stamp, used);
            }

            seen[stamp.Key] = _firstSeen.GetValueOrDefault(stamp.Key, stamp);
            if (file is not null)
            {
                manifest.Files.Add(packed[stamp] = file with { Path = FileCopies.OriginOf(used.Path), Use = used.Use });
            }
        }

        packs.Flush();
        (_packed, _firstSeen) = (packed, seen);
        store.PinOnly(manifest.Packs);
    }

    /// <summary>Data is left out if --files has it, or if it is large and another program keeps writing it.</summary>
    private bool IsWanted(FileStamp stamp, FileUse use, HashSet<FileKey> restored)
    {
        bool keepsChanging = stamp.Size > FileReader.SmallBytes
            && _firstSeen.GetValueOrDefault(stamp.Key, stamp) != stamp && FileClock.NowNs - stamp.WrittenNs < SettledNs;
        return (use & (FileUse.MappedPrivate | FileUse.Executed)) != 0
            || !(restored.Contains(stamp.Key) || keepsChanging || (use == FileUse.Open && stamp.Size > OpenBytesMax));
    }

    /// <summary>Null if it cannot be read. A restart then needs it at its path.</summary>
    private PackedFile? Pack(FilePacks packs, int pid, FileStamp stamp, UsedFile used)
    {
        string[] names = [$"/proc/{pid}/fd/{used.Descriptor}", $"/proc/{pid}/root{used.Path}", used.Path];
        bool isUnreadable = stamp is { Size: 0, WrittenNs: 0 }; // the jacket could not examine it either
        foreach (string name in names)
        {
            using SafeFileHandle? file = NamedFiles.OpenPlain(name, out FileState state);
            if (state.Key != stamp.Key || file is null)
            {
                isUnreadable |= state.Key == stamp.Key && FileState.Behind(name)?.Key == stamp.Key;
                continue;
            }

            (FileKey content, long pack) = packs.Add(file, state, stamp.Size);

            // During the pause, only another program can have written it.
            if (NeedsPause || FileStamp.Of(FileState.Of(file).GetValueOrDefault()) == stamp)
            {
                return new PackedFile(used.Path, stamp, state.Id.BornNs, state.Rights, used.Use, content, pack);
            }

            break;
        }

        Missed = isUnreadable ? Missed : used.Path;
        return null;
    }

    private void AddDirectory(FileManifest manifest, string path)
    {
        if (path != "/" && !manifest.Directories.ContainsKey(path) && RightsOf(path) is >= 0 and int rights)
        {
            AddDirectory(manifest, SystemPaths.ParentOf(path));
            manifest.Directories.Add(path, rights);
        }
    }

    /// <summary>Negative if it is no directory.</summary>
    private int RightsOf(string path) => _directoryRights.TryGetValue(path, out int rights) ? rights
        : FileState.Behind(path) is not { } state ? -1
        : _directoryRights[path] = state.IsFolder ? state.Rights : -1;

    /// <summary>
    /// The directories of executables and libraries, the first process's working directory, and those of scripts and
    /// other files on its command line. Runtimes unpack libraries into temporary directories, so those do not count.
    /// </summary>
    private void AddInstallation(FileManifest manifest, List<ProcessResources> processes)
    {
        IEnumerable<string> directories = manifest.Files.Where(file => (file.Use & FileUse.Executed) != 0)
            .Select(file => SystemPaths.ParentOf(file.Path));
        if (processes[0].Command() is [var executable, .. var arguments])
        {
            manifest.Installation.Add(SystemPaths.ParentOf(FileCopies.OriginOf(executable)));
            directories = arguments.Where(word => word.StartsWith('/')).Select(SystemPaths.ParentOf)
                .Where(path => !manifest.Directories.ContainsKey(path) && RightsOf(path) >= 0)
                .Concat(directories).Append(processes[0].WorkingDirectory);
        }

        foreach (string path in directories.Where(one => !SystemPaths.IsTemporary(one) && !SystemPaths.IsVirtual(one)))
        {
            manifest.Installation.Add(path);
        }
    }
}
