namespace Ccr.Artemis;

/// <summary>
/// The root directory of a trial restore's sandbox, inside the group's directory. It has what the checkpoint names at
/// the same paths, written from the checkpoint. It has no symbolic link, so no path leads out of it.
/// </summary>
internal sealed class TrialRoot : IDisposable
{
    /// <summary>Where the sandbox has the checkpoint's jacket.</summary>
    internal const string Library = "/.jacket/libjacket.so";

    /// <summary>Data beyond this is verified, and left as holes: no step of a restart reads it.</summary>
    private const long DataBytesMax = 64L << 20;

    private const long DiskReserve = 256L << 20;
    private const int LinkTries = 20;

    private readonly GroupFolder _folder;
    private long _dataBytes;

    internal TrialRoot(GroupFolder folder)
    {
        _folder = folder;
        Root = Path.Combine(folder.Root, "trial");
        Dispose(); // that of a process that was killed
        NamedFiles.MakeFolder(Root);
        NamedFiles.MakeFolders(Outside(folder.Segments));
    }

    internal string Root { get; }

    /// <summary>Where this process finds a path of the sandbox.</summary>
    internal string Outside(string path) => Root + Path.GetFullPath(path, "/");

    /// <summary>Hard links keep the segments, while the group's server goes on compacting and removing them.</summary>
    /// <param name="number">The checkpoint that a restart would choose, or 0.</param>
    internal SegmentStore LinkLastCheckpoint(out long number)
    {
        for (int tries = 1; ; tries++)
        {
            LinkSegments();
            GroupState state = _folder.ReadState();
            number = state.Candidates.LastOrDefault()?.Number ?? 0;
            LinkSegments();
            List<SegmentBuffer> logged = _folder.ReadLoggedSegments(state);
            LinkSegments(); // those that have left the log meanwhile
            SegmentStore segments = SegmentStore.Open(new DiskDirectory(Outside(_folder.Segments)), readOnly: true);
            segments.AddLogged(logged);
            if (tries == LinkTries || segments.Damaged.Count > 0
                || Retention.Needed([number], segments)?.Ids.All(id => segments.ById(id) is not null) == true)
            {
                return segments;
            }

            segments.Dispose();
        }
    }

    /// <summary>Writes the checkpoint's files and the plans.</summary>
    internal PendingRestore Fill(
        CheckpointImage image, SegmentStore segments, FileManifest manifest, NamedResources named,
        CancellationToken cancellation)
    {
        foreach (string path in manifest.Directories.Keys.Concat(named.Parents))
        {
            NamedFiles.MakeFolders(Outside(path));
        }

        HeadEditor editor = new(isTrial: true);
        foreach (PackedFile file in manifest.Files)
        {
            // Two processes may use two versions of one path.
            string path = FileState.Under(Outside(file.Path)) is null ? file.Path : $"/.jacket/{Guid.NewGuid():N}";
            Write(FilePacks.ImageOf(file, segments), segments, path, file.Use.HasFlag(FileUse.Executed), cancellation);
            editor.Redirect(file.Stamp, path, Root);
        }

        Dictionary<int, string> captures = [];
        foreach (FileImage file in image.Files.Values.Where(file => file.IsLibrary || file.Version.Capture > 0))
        {
            string path = file.IsLibrary
                ? Library
                : captures[file.Version.Capture] = FileRestore.PathOf(file.Version, _folder.Unlinked);
            Write(file, segments, path, isCode: file.IsLibrary, cancellation);
        }

        foreach (long id in Retention.Needed([image.Number], segments)?.Ids ?? [])
        {
            segments.ById(id)?.Buffer?.MoveTo(segments.Folder, flush: false);
        }

        AddStandIns(named);
        File.Copy(_folder.LaunchRecord, Outside(_folder.LaunchRecord), overwrite: true);
        CpuMigration migration = new(image, segments, ProcessorCheck.Here);
        GroupPlans plans = new(_folder, segments, editor, new PinnedJacket(Outside(Library), Library), migration, Root);
        byte[] head = segments.Of(image.Number)!.ReadMetadata().Head;
        return new PendingRestore(_folder, image, plans.Write(head, image.Pages.InOrder().Span, captures));
    }

    public void Dispose()
    {
        if (Directory.Exists(Root))
        {
            NamedFiles.RemoveTree(Root);
        }
    }

    private void LinkSegments()
    {
        foreach (string path in Directory.GetFiles(_folder.Segments, "*" + SegmentFile.Ending))
        {
            if (!NamedFiles.TryLink(path, Outside(path)) && !File.Exists(Outside(path)) && File.Exists(path))
            {
                File.Copy(path, Outside(path)); // the file system has no hard links
            }
        }
    }

    /// <summary>For what the checkpoint does not contain. <see cref="MachineCheck"/> has looked for it.</summary>
    private void AddStandIns(NamedResources named)
    {
        foreach (string path in named.Files.Values.Select(file => file.Path).Concat(named.Existing)
            .Except(named.Sockets).Except(named.Fifos).Select(Outside).Where(path => FileState.Under(path) is null))
        {
            NamedFiles.MakeFolders(SystemPaths.ParentOf(path));
            NamedFiles.Make(path, like: null);
        }
    }

    private void Write(FileImage file, SegmentStore segments, string path, bool isCode, CancellationToken cancellation)
    {
        long bytes = file.Blocks.InOrder().Length * (long)JacketProtocol.PageBytes;
        bool hasContent = isCode || _dataBytes + bytes <= DataBytesMax;
        _dataBytes += hasContent && !isCode ? bytes : 0;
        if (hasContent && FileSystems.FreeBytes(Root) - bytes < DiskReserve)
        {
            throw new TrialPostponedException("It would leave less than 256 MiB free on the group's disk.");
        }

        FileRestore.Anew(
            hasContent ? file : file with { Blocks = new PageMap() }, segments, Outside(path), null, cancellation);
    }
}
