using Microsoft.Win32.SafeHandles;

namespace Ccr.Artemis;

/// <summary>
/// Reads the content of files for one checkpoint attempt. A small file is read during the pause. Of a large one only
/// the change time is taken then, and the content is read after the program resumes: it is valid if that time has not
/// changed. So large files do not lengthen the pause, unless they are written all the time.
/// If the tracker knows what was written, only that is read.
/// </summary>
internal sealed class FileReader(string folder, BusyFiles busyFiles, WriteTracker? tracker = null) : IDisposable
{
    /// <summary>What takes less than a millisecond to read.</summary>
    internal const long SmallBytes = 1 << 20;

    private const long KnownBytesMax = 16 << 20; // to be read during the pause
    private const int LaterMax = 256; // descriptors that are held
    private const int TicksMax = 20;
    private const long TickNs = 1_000_000;

    private readonly FileChunkBuffer _room = new(folder);
    private readonly List<PendingFile> _later = [];
    private readonly List<PendingFile> _copies = []; // of files as they were when the program was paused
    private bool _hasPaused;

    /// <summary>The file systems that the files are in.</summary>
    internal FileSystems Systems { get; } = new();

    /// <summary>Takes a file that may have changed, and closes it when it was read.</summary>
    /// <param name="file">The file.</param>
    /// <param name="state">What it is while the program is paused.</param>
    /// <param name="captured">Takes what changed.</param>
    /// <param name="before">What it held at the checkpoint before, or null.</param>
    internal void Take(SafeFileHandle file, FileState state, CapturedFile captured, FileImage? before)
    {
        PendingFile one = new(file, state, captured, before);
        if (!_hasPaused && state.Size > SmallBytes && before is not null
            && tracker?.ChangesOf(file, state, before, Systems) is { } written
            && written.Sum(range => range.End - range.Start) + state.Size - before.Version.Size <= KnownBytesMax)
        {
            using (file)
            {
                FileContent.ReadRanges(
                    file, state.Size, [.. written, (before.Version.Size, state.Size)], _room, captured.Chunks);
            }
        }
        else if (_hasPaused || state.Size <= SmallBytes || _later.Count + _copies.Count >= LaterMax)
        {
            Read(one);
        }
        else if (IsDated(one) && !busyFiles.IsBusy(state.Key))
        {
            _later.Add(one);
        }
        else
        {
            ReadCopy(one);
        }
    }

    /// <summary>
    /// The last that is done while the program is paused: from now on each change of a file that is not read yet has to
    /// get another time than it has. That is so after the clock's next tick; else it is read now.
    /// </summary>
    internal void EndPause()
    {
        ReadNow(FileClock.NowNs + (TicksMax * TickNs)); // those for which the wait would be too long
        for (int ticks = 0; ticks < TicksMax && _later.Exists(one => !IsOver(one, FileClock.NowNs)); ticks++)
        {
            Thread.Sleep(TimeSpan.FromMicroseconds(TickNs / 1000));
        }

        ReadNow(FileClock.NowNs);
    }

    /// <summary>Reads the rest; gives the files that were written to meanwhile: what they held is not known.</summary>
    internal IReadOnlyList<CapturedFile> ReadRest()
    {
        _hasPaused = true; // what is taken now is read at once
        List<CapturedFile> changed = [];
        _copies.ForEach(Read);
        foreach (PendingFile one in _later)
        {
            Read(one);
            if (one.HasChanged)
            {
                busyFiles.HasChanged(one.State.Key);
                changed.Add(one.Captured);
            }
            else
            {
                busyFiles.WasUnchanged(one.State.Key);
            }
        }

        _later.Clear();
        return changed;
    }

    public void Dispose()
    {
        _later.ForEach(one => one.File.Dispose());
        _copies.ForEach(one => one.File.Dispose());
        _room.Dispose();
    }

    private static bool IsOver(PendingFile one, long nowNs) => FileClock.IsOver(one.State.ChangedNs, nowNs);

    /// <summary>
    /// A write through a mapping changes the file's times only if its page is clean. So the dirty ones are sent to the
    /// disk first, which protects them in every process, also in one that the server cannot see.
    /// </summary>
    private static void CleanPages(PendingFile one)
    {
        const uint WaitBefore = 1, Write = 2;
        const int InputOutput = 5;
        if (Libc.sync_file_range(one.File, 0, 0, WaitBefore | Write) != 0 && Libc.LastError == InputOutput)
        {
            throw Libc.Error($"'{one.Captured.Version.Name}' could not be written to its disk", InputOutput);
        }
    }

    /// <summary>Those whose next change could have the same time at a moment.</summary>
    private void ReadNow(long nowNs)
    {
        foreach (PendingFile one in _later.FindAll(one => !IsOver(one, nowNs)))
        {
            _later.Remove(one);
            Read(one);
        }
    }

    /// <summary>True when whatever is written to it from now on changes its time.</summary>
    private bool IsDated(PendingFile one)
    {
        CaptureFlags flags = one.Captured.Version.Flags;
        return FileCapture.IsDatedFrom(flags)
            && Systems.DateByOurClock(one.State.Device, one.Name, flags.HasFlag(CaptureFlags.Mapped));
    }

    /// <summary>What is written to all the time is read later too, where a copy takes no time.</summary>
    private void ReadCopy(PendingFile one)
    {
        if (!Systems.ShareBlocks(one.State.Device, one.Name) || Reflink.TryCopy(one.File, folder) is not { } copy)
        {
            Read(one);
            return;
        }

        one.File.Dispose();
        _copies.Add(new PendingFile(copy, one.State, one.Captured, one.Before));
    }

    private void Read(PendingFile one)
    {
        using (one.File)
        {
            // A small file that has only just changed is read again in any case.
            FileVersion version = one.Captured.Version;
            if (version.Size > SmallBytes || FileCapture.IsAsBefore(version, version.Size, version.ChangedNs))
            {
                CleanPages(one);
            }

            FileContent.Read(one.File, one.State.Size, one.Before, _room, one.Captured.Chunks);
            one.HasChanged = FileState.Of(one.File) is not { } now
                || now.ChangedNs != one.State.ChangedNs || now.Size != one.State.Size;
        }
    }

    /// <summary>An open file that has not been read yet.</summary>
    private sealed class PendingFile(SafeFileHandle file, FileState state, CapturedFile captured, FileImage? before)
    {
        internal SafeFileHandle File { get; } = file;

        internal string Name => $"/proc/self/fd/{File.DangerousGetHandle()}";

        internal FileState State { get; } = state;

        internal CapturedFile Captured { get; } = captured;

        internal FileImage? Before { get; } = before;

        /// <summary>True when it is not what it was when the program was paused.</summary>
        internal bool HasChanged { get; set; }
    }
}
