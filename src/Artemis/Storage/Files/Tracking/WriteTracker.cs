using Microsoft.Win32.SafeHandles;

namespace Ccr.Artemis;

/// <summary>
/// Tells <see cref="FileReader"/> which parts of a large file have changed (ADR 40). It believes the jacket's
/// <see cref="WriteLog"/> only if the kernel confirms that nothing else has written to the file.
/// </summary>
internal sealed class WriteTracker(GroupFolder folder) : IDisposable
{
    /// <summary>A recorded write costs the program about as much time as reading so many bytes.</summary>
    private const int BytesPerWrite = 32 << 10;

    private const int WritesLeast = 64, WritesMost = 8192, IdlePausesMax = 256;

    private readonly Dictionary<FileKey, Tracked> _files = [];
    private readonly HashSet<ulong> _unsupported = [];
    private Dictionary<FileKey, bool> _closed = [];
    private WriteLog? _log;
    private int _pid;

    /// <summary>Call it in each pause, before any file is read.</summary>
    internal void BeginPause(int pid)
    {
        _log?.Dispose();
        (_log, _pid) = (WriteLog.Read(pid, folder), pid);
        foreach (Tracked file in _files.Values)
        {
            file.Collect(_log);
        }
    }

    /// <summary>The ranges below the earlier size that may differ from an image. Null if that is unknown.</summary>
    internal List<(long Start, long End)>? ChangesOf(
        SafeFileHandle handle, FileState state, FileImage before, FileSystems systems)
    {
        if (_files.TryGetValue(state.Key, out Tracked? file))
        {
            return file.ChangesSince(before.Version, state, OutsideWriters.SeeWritersOf(state, handle));
        }

        string name = $"/proc/self/fd/{handle.DangerousGetHandle()}";
        if (_log is { TracksFiles: true } && _files.Count < WriteLog.FilesMax && !_unsupported.Contains(state.Device)
            && systems.DateByOurClock(state.Device, name, before.Version.Flags.HasFlag(CaptureFlags.Mapped)))
        {
            _ = FileEvents.Watch(handle) is { } events
                ? _files.TryAdd(state.Key, new Tracked(state.Key, events))
                : _unsupported.Add(state.Device);
        }

        return null;
    }

    /// <summary>Call it at the end of the pause, with all files that the checkpoint has.</summary>
    /// <param name="captured">Those files.</param>
    /// <param name="inDirectories">Those of them that a restart restores even if they are closed.</param>
    internal void EndPause(List<CapturedFile> captured, IEnumerable<FileState> inDirectories)
    {
        using WriteLog? log = _log;
        _log = null;
        Dictionary<FileKey, CapturedFile> tracked =
            captured.Where(one => _files.ContainsKey(one.Version.Key)).ToDictionary(one => one.Version.Key);
        List<WriteLog.Entry> entries = [];
        foreach (Tracked file in _files.Values.ToArray())
        {
            if (tracked.GetValueOrDefault(file.Key) is { State: { } state } now && log is { TracksFiles: true }
                && (file.IdlePauses < IdlePausesMax || _files.Count < WriteLog.FilesMax))
            {
                entries.Add(file.Restart(now.Version, state, _pid));
            }
            else if (_files.Remove(file.Key))
            {
                file.Events.Dispose();
            }
        }

        log?.Reset([.. entries], [.. Held(inDirectories).Take(WriteLog.HeldMax)]);
    }

    public void Dispose()
    {
        _log?.Dispose();
        _files.Values.ToList().ForEach(one => one.Events.Dispose());
    }

    /// <summary>
    /// A file that was moved here may be outside an older checkpoint, and then still needs its undo records. The record
    /// of that move is a second link to the file, or names a directory.
    /// </summary>
    private IEnumerable<FileKey> Held(IEnumerable<FileState> inDirectories)
    {
        Lazy<bool> hasMoves = new(
            () => folder.UndoLog.Since(0).Any(one => one.Kind is UndoKind.Moved or UndoKind.Exchanged));
        Dictionary<FileKey, bool> now = [];
        foreach (FileState file in inDirectories.Where(one => one is { IsPlain: true, Size: > FileReader.SmallBytes }))
        {
            now[file.Key] = file.Links == 1 && (_closed.GetValueOrDefault(file.Key) || !hasMoves.Value);
        }

        _closed = now;
        return now.Where(one => one.Value).Select(one => one.Key);
    }

    private sealed class Tracked(FileKey key, FileEvents events)
    {
        private readonly OutsideWriters _outsiders = new(key);
        private FileVersion? _since;
        private WriteLog.Entry? _entry;
        private List<(long Start, long End)> _ranges = [];
        private uint _mappings; // that were watched from the last pause on
        private int _writers;
        private bool _isPrivate; // it was read whole when no outside process could map it, and none has opened it since

        internal FileKey Key => key;

        internal FileEvents Events => events;

        internal int IdlePauses { get; private set; }

        internal void Collect(WriteLog? log)
        {
            (int openers, _writers) = events.Take();
            bool hasEndedInOrder = _entry is null; // the last pause
            _since = hasEndedInOrder ? _since : null;
            int index = Array.FindIndex(log?.Files ?? [], one => one.Key == key);
            _entry = index < 0 ? null : log!.Files[index];
            _ranges = [.. (log?.Ranges ?? []).Where(one => one.File == index).Select(one => (one.Start, one.End))];
            if (!hasEndedInOrder || openers != _entry?.Openers)
            {
                _isPrivate = false;
                _outsiders.NoteOpen();
            }
        }

        /// <summary>After null, the caller reads the whole file.</summary>
        internal List<(long Start, long End)>? ChangesSince(FileVersion before, FileState now, bool seesWriters)
        {
            bool isKnown = _isPrivate && seesWriters && _since is { } since && now.Size >= since.Size
                && (before.CapturedAtNs, before.ChangedNs) == (since.CapturedAtNs, since.ChangedNs)
                && before.Size == since.Size && _entry is { IsIncomplete: 0, Writers: 0, MayBeMapped: 0 } entry
                && _writers == entry.WritingProcesses && HasAllMappings(entry) && ExplainsTimes(entry, now);
            _isPrivate = seesWriters && _outsiders.AreRuledOut;
            return isKnown ? _ranges : null;
        }

        internal WriteLog.Entry Restart(FileVersion version, FileState state, int pid)
        {
            // Within the tick of the last change, only the jacket's mark makes the next one visible.
            bool showsChanges = FileCapture.IsDatedFrom(version.Flags)
                && (HasMark(state) || FileClock.IsOver(state.ChangedNs, FileClock.NowNs));
            IdlePauses = version.ChangedNs == _since?.ChangedNs ? IdlePauses + 1 : 0;
            WriteLog.Entry last = _entry.GetValueOrDefault();
            if (IdlePauses == 0 && last.MayBeMapped == 0)
            {
                _outsiders.Search(pid);
            }

            (_since, _mappings, _entry) = (version, last.MappingsWatched, null);

            // A recorded write would hide the times of another process's write that causes no event.
            long writes =
                FileEvents.SeesEveryCall ? Math.Clamp(state.Size / BytesPerWrite, WritesLeast, WritesMost) : 0;
            return new WriteLog.Entry(
                key, showsChanges ? state.WrittenNs : 0, state.ChangedNs, (uint)writes, IsIncomplete: last.MayBeMapped);
        }

        private bool HasMark(FileState now) =>
            _entry is { } entry && (entry.WrittenNs, entry.ChangedNs) == (now.WrittenNs, now.ChangedNs);

        private bool HasAllMappings(WriteLog.Entry entry) => _mappings == 0 || entry.MappingsReported == _mappings;

        /// <summary>
        /// A write through a watched mapping changes the file's times, and leaves no mark. It would always hide one
        /// through the mapping of a process that the search cannot see.
        /// </summary>
        private bool ExplainsTimes(WriteLog.Entry entry, FileState now) =>
            HasMark(now)
            || (_mappings > 0 && _writers == 0
                && (now.ChangedNs == entry.ChangedNs || (_ranges.Count > 0 && OutsideWriters.SeeEveryUser)));
    }
}
