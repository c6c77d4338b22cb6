namespace Ccr.Artemis;

/// <summary>
/// The part of a trial restore that the sandbox cannot see: whether a restart could create and write its files at their
/// real paths. It only reads metadata, so <see cref="TrialScheduler"/> repeats it between trials.
/// </summary>
internal sealed class MachineCheck
{
    private const int CheckpointInodes = 32;
    private const int Fifo = 0x1000, Folder = 0x4000, Plain = 0x8000, Socket = 0xC000;

    private readonly List<Need> _needs;
    private readonly HashSet<string> _closed; // a restart moves aside whatever else has these paths
    private readonly HashSet<string> _foreign; // a restart leaves these files alone
    private readonly string[] _required;
    private readonly FileManifest _manifest;
    private readonly IReadOnlyList<string> _directories;
    private readonly long[] _installed;
    private readonly (string Path, long Bytes)? _firstCheckpoint;

    internal MachineCheck(CheckpointImage image, FileManifest manifest, NamedResources named, GroupFolder group)
    {
        GroupSettings settings = GroupSettings.Read(group) ?? new GroupSettings();
        IReadOnlyList<string> directories = settings.Files ?? [];
        (_manifest, _directories) = (manifest, directories);

        // No response leaves before the first checkpoint after a failover, in which all memory may have changed.
        // Where the program runs, its checkpoints show whether they fit.
        long memory = image.Pages.InOrder().Length * (long)JacketProtocol.PageBytes;
        _firstCheckpoint = group.Member is null
            ? (group.Root, memory + (settings.SpaceLimitOctets == 0 ? GroupStore.ReservedBytes : 0))
            : null;
        _needs =
        [
            .. manifest.Directories.Keys.Concat(directories).Select(path => new Need(path, Folder)),
            .. image.Files.Values.Where(file => file.IsOrdinary && !file.Version.Flags.HasFlag(CaptureFlags.Unlinked))
                .Select(file => new Need(
                    file.Version.Path, Plain, file.Blocks.InOrder().Length * (long)JacketProtocol.PageBytes)),
            .. image.Files.Values.Where(file => file.IsShape && !file.Version.Path.Contains('\0'))
                .Select(file => new Need(file.Version.Path, Folder)),
            .. named.Fifos.Select(path => new Need(path, Fifo)),
            .. named.Sockets.Select(path => new Need(path, Socket)),
        ];

        _foreign =
        [
            .. image.Files.Values.Where(file => file is { IsOrdinary: true, Version.Capture: 0 })
                .Where(FileRestore.IsForeignAndUnchanged).Select(file => file.Version.Path),
        ];
        _closed = [.. image.Files.Values.Where(file => file.Version.Capture == 0).Select(file => file.Version.Path)];
        HashSet<FileStamp> packed = [.. manifest.Files.Select(file => file.Stamp)];
        _required =
        [
            .. named.Files.Where(one => !packed.Contains(one.Key)).Select(one => one.Value.Path).Concat(named.Existing)
                .Except(_needs.Select(need => need.Path)).Where(path => !IsInFiles(path)),
        ];
        _installed = InstalledVersions();
        MissingDirectories = ManifestRestore.MissingInstallation(manifest, directories);
        Defect = FindDefect();
    }

    /// <summary>Why a restart would have failed when this was made, or null.</summary>
    internal string? Defect { get; }

    internal string[] MissingDirectories { get; }

    /// <summary>True if the result would be another now, or if the program's installed code was replaced.</summary>
    internal bool HasChanged() => FindDefect() != Defect || !InstalledVersions().SequenceEqual(_installed)
        || !ManifestRestore.MissingInstallation(_manifest, _directories).SequenceEqual(MissingDirectories);

    private static string? Denied(string path, int access, string what) =>
        Libc.faccessat(Libc.AtFdCwd, path, access, Libc.AtEffectiveUser) == 0
            ? null
            : Libc.Error($"A restart could not {what}", Libc.LastError).Message
                + " Give the program's user that permission.";

    private static string NearestAbove(string path)
    {
        do
        {
            path = SystemPaths.ParentOf(path);
        }
        while (path != "/" && FileState.Under(path) is null);
        return path;
    }

    private bool IsInFiles(string path) => _directories.Any(directory => SystemPaths.IsIn(path, directory));

    private long[] InstalledVersions() =>
    [
        .. _manifest.Files.Where(file => file.Use.HasFlag(FileUse.Executed))
            .Select(file => FileState.Behind(file.Path)?.ChangedNs ?? 0),
    ];

    private string? FindDefect()
    {
        DiskNeeds space = new();
        foreach (Need need in _needs)
        {
            FileState? there = FileState.Behind(need.Path);
            string place = there is null ? NearestAbove(need.Path) : need.Path;
            if ((there is { } state ? OfExisting(need, state) : OfMissing(need.Path, place)) is { } defect)
            {
                return defect;
            }

            long growth = _firstCheckpoint is null ? 0 : need.Bytes / 10; // until it causes the next trial
            space.Add(place, need.Bytes + growth - FileVersion.EndOf(there?.Size ?? 0), there is null ? 1 : 0);
        }

        if (_firstCheckpoint is var (directory, bytes))
        {
            space.Add(directory, bytes, CheckpointInodes);
        }

        return space.Shortages()
            .Concat(_required.Where(NamedFiles.IsMissing).Select(
                path => $"'{path}' does not exist here. The program uses it, and checkpoints do not contain it."))
            .FirstOrDefault();
    }

    private string? OfExisting(Need need, FileState there) => need.Kind switch
    {
        _ when there.Kind != need.Kind && IsInFiles(need.Path) => null, // a restart moves it aside
        _ when there.Kind != need.Kind && _closed.Contains(need.Path) =>
            OfMissing(need.Path, SystemPaths.ParentOf(need.Path)),
        _ when there.Kind != need.Kind => $"A restart needs the path '{need.Path}', where another kind of file is.",
        Folder when _directories.Contains(need.Path) && !FileRestore.IsOwnAndReadOnly(need.Path) =>
            Denied(need.Path, Libc.MayRead | Libc.MayWrite | Libc.MayExecute, $"write in '{need.Path}'"),
        Folder => Denied(need.Path, Libc.MayExecute, $"enter '{need.Path}'"),
        Socket => OfMissing(need.Path, SystemPaths.ParentOf(need.Path)),
        Plain when FileRestore.IsOwnAndReadOnly(need.Path) || _foreign.Contains(need.Path) => null,
        _ => Denied(need.Path, Libc.MayRead | Libc.MayWrite, $"write '{need.Path}'"),
    };

    private string? OfMissing(string path, string above) =>
        FileState.Behind(above) is { IsFolder: true }
            ? Denied(above, Libc.MayWrite | Libc.MayExecute, $"create '{path}'")
            : IsInFiles(above) || _closed.Contains(above) ? null
            : $"A restart could not create '{path}', because '{above}' is not a directory.";

    private sealed record Need(string Path, int Kind, long Bytes = 0);
}
