namespace Ccr.Artemis;

/// <summary>
/// Keeps the <see cref="OutsideList"/> up to date, and selects its closed files for each checkpoint. The limits keep a
/// program with much output from lengthening every pause, or filling the group's disk.
/// </summary>
internal sealed class OutsideCapture(GroupFolder folder, GroupSettings settings)
{
    internal const int PathsMax = 1000;
    internal const long BytesMax = 256L << 20;

    /// <summary>So many paths beyond the limit are remembered, so that their removal restores the protection.</summary>
    private const int ExcessMax = 10_000;

    private const int MayRead = 4;

    private readonly UncoveredPaths _uncovered = new(folder, settings);
    private OutsideList? _list;
    private FileState? _file;
    private byte[] _saved = [];
    private long _readUntilNs;

    /// <summary>A group that runs alone after a failover may get a backup again.</summary>
    internal bool IsActive => settings.Backup is not null || File.Exists(folder.OutsideFile);

    /// <summary>Call it during the pause, when the jacket has begun its records for the next checkpoint.</summary>
    /// <param name="open">The files that the checkpoint has because they are open.</param>
    internal List<(string Path, FileState State)> Select(List<CapturedFile> open)
    {
        if (_list is null || FileState.Under(folder.OutsideFile) != _file) // a restart or a new run has replaced it
        {
            (_list, _saved, _readUntilNs) = (OutsideList.Of(folder) ?? new OutsideList(), [], 0);
            _file = FileState.Under(folder.OutsideFile);
            _list.IsComplete |= folder.UndoLog.IsComplete;
        }

        _readUntilNs = _list.AddChanges(folder, _uncovered, _readUntilNs);
        HashSet<string> held = [];
        foreach (FileVersion file in open.Select(one => one.Version))
        {
            if (!file.Flags.HasFlag(CaptureFlags.Unlinked) && _uncovered.Contains(file.Path) && held.Add(file.Path))
            {
                _list.Paths.TryAdd(file.Path, default);
            }
        }

        _list.Overflow.RemoveWhere(path => !_uncovered.Contains(path) || NamedFiles.IsMissing(path));
        return Examine(_list, held);
    }

    /// <summary>Call it after the pause. Returns the list as a file of the checkpoint.</summary>
    internal CapturedFile Save()
    {
        byte[] bytes = _list!.ToBytes();
        if (!bytes.AsSpan().SequenceEqual(_saved))
        {
            _list.Save(folder);
            (_saved, _file) = (bytes, FileState.Under(folder.OutsideFile));
        }

        return AttachedFile.Of(OutsideList.Key, bytes);
    }

    private List<(string Path, FileState State)> Examine(OutsideList list, HashSet<string> held)
    {
        List<(string Path, FileState State)> selected = [];
        OrderedDictionary<string, (bool IsNew, OutsideState State)> next = [];
        (int pathsLeft, long bytesLeft) = (PathsMax, BytesMax);
        foreach ((string path, (bool isNew, OutsideState state))
            in list.Paths.Where(one => _uncovered.Contains(one.Key)))
        {
            if (held.Contains(path))
            {
                next[path] = (isNew, OutsideState.Open);
                continue;
            }

            bool isExcess = pathsLeft < 0 && state == OutsideState.Skipped; // it gets no time of the pause
            FileState? found = isExcess ? null : FileState.Under(path);
            if (found is null && isNew && !isExcess)
            {
                continue;
            }

            if (--pathsLeft < -ExcessMax)
            {
                list.Overflow.Add(NamedFiles.ExistingAbove(path));
            }
            else if (pathsLeft < 0)
            {
                next[path] = (isNew, OutsideState.Skipped);
            }
            else if (found is { } file
                && (!file.IsPlain || (file.Size <= bytesLeft && NamedFiles.Permits(path, MayRead))))
            {
                bytesLeft -= file.IsPlain ? file.Size : 0;
                selected.Add((path, file));
                next[path] = (isNew, OutsideState.Stored);
            }
            else
            {
                next[path] = (isNew, found is null ? OutsideState.Removed : OutsideState.Skipped);
            }
        }

        list.Paths = next;
        return selected;
    }
}
