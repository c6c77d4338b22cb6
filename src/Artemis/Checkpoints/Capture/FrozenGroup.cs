namespace Ccr.Artemis;

/// <summary>
/// What one attempt learns about the paused program. The freeze fills it in, and <see cref="CheckpointTaker"/> stores
/// it.
/// </summary>
internal sealed class FrozenGroup : IDisposable
{
    private List<CapturedFile> _files = [];
    private List<(string Path, FileState State)>? _inFolders;
    private IOException? _failure;
    private CapturedFile[]? _manifest;
    private IReadOnlyList<string> _directories = [];
    private bool _hasOutside;

    internal long Number { get; set; }

    /// <summary>For the files that it writes.</summary>
    internal required FileReader Reader { get; init; }

    internal required WriteTracker Writes { get; init; }

    /// <summary>For the files that it maps or reads.</summary>
    internal required ManifestCapture Manifest { get; init; }

    /// <summary>For the closed files that it has written outside --files.</summary>
    internal required OutsideCapture Outside { get; init; }

    internal required ExtendedAttributes Attributes { get; init; }

    /// <summary>The process that has the program's descriptors.</summary>
    internal int Pid { get; set; }

    /// <summary>The checkpoint that this one builds on, or null.</summary>
    internal CheckpointImage? Before { get; set; }

    /// <summary>The checkpoint's head, once the program has stopped.</summary>
    internal byte[] Head { get; set; } = [];

    /// <summary>The headers of the processes, if several were paused together.</summary>
    internal IReadOnlyList<MemberHead> Members { get; set; } = [];

    /// <summary>How much of the slab of each slot it takes, and whether that is all pages of the process.</summary>
    internal Dictionary<int, (long Length, bool IsFull)> Slabs { get; } = [];

    /// <summary>How long the program was paused, if no checkpoint came of it.</summary>
    internal TimeSpan WastedPause { get; set; }

    /// <summary>When the program was paused.</summary>
    internal long AtMs { get; set; }

    internal ProgressBody Progress { get; set; }

    internal long PauseNs { get; set; }

    /// <summary>The part of <see cref="CaptureFiles"/> that needs no head: it may be done while that is made.</summary>
    internal void ScanDirectories(CheckpointServerOptions options)
    {
        try
        {
            _directories = options.Settings.Files;
            _inFolders ??= DirectoryCapture.Inside(_directories, options.Folder.GroupRoot);
        }
        catch (IOException e)
        {
            (_failure, _inFolders) = (e, []);
        }
    }

    /// <summary>Examines the program's files, and reads those that must be read during the pause.</summary>
    /// <param name="pid">The process that has their descriptors.</param>
    /// <param name="options">Names the directories that belong to it.</param>
    internal void CaptureFiles(int pid, CheckpointServerOptions options)
    {
        ScanDirectories(options);
        try
        {
            int inDirectories = _inFolders!.Count;
            Writes.BeginPause(pid);
            _files = FileCapture.Read(pid, new SlabView(Head), Before, Reader);
            _hasOutside = Outside.IsActive;
            _inFolders.AddRange(_hasOutside ? Outside.Select(_files) : []);
            DirectoryCapture.Read(_inFolders, Before, _files, Reader);
            Attributes.Read(_inFolders, Before);
            _manifest = Manifest.NeedsPause ? ReadManifest() : null;
            Reader.EndPause();
            Writes.EndPause(_files, _inFolders.Take(inDirectories).Select(one => one.State));
        }
        catch (IOException e)
        {
            _failure = e; // the program is let go on first
        }
    }

    /// <summary>Reads the remaining files, after the program has resumed.</summary>
    /// <param name="changed">
    /// Those that were written to meanwhile: nobody knows what they held. They are given as they were before, so that
    /// the next checkpoint can build on this one, which must not be prepared.
    /// </param>
    internal List<CapturedFile> FilesOf(out IReadOnlyList<CapturedFile> changed)
    {
        if (_failure is not null)
        {
            throw _failure;
        }

        changed = Reader.ReadRest();
        foreach (CapturedFile file in changed)
        {
            _files.Remove(file);
            if (Before?.Files.GetValueOrDefault(file.Version.Key) is { } known)
            {
                _files.Add(new CapturedFile { Version = known.Version });
            }
        }

        List<CapturedFile> all = [.. _files, .. _manifest ?? ReadManifest()];
        if (_files.Count > 0 || _inFolders is { Count: > 0 } || _directories.Count > 0)
        {
            all.Add(FileMetadata.Of(_files, _inFolders!, Attributes, _directories).ToFile());
        }

        if (_hasOutside)
        {
            all.Add(Outside.Save());
        }

        return all;
    }

    public void Dispose() => Reader.Dispose();

    private CapturedFile[] ReadManifest() =>
        Manifest.Read(Pid, Members.Count > 0 ? ProcessResources.AllOf(Members) : ProcessResources.AllOf(Head), _files);
}
