using Ccr.Core.Protocol.Messages.Profile;
using Microsoft.Win32.SafeHandles;

namespace Ccr.FileServer.Records;

/// <summary>
/// Says for each image whether its commit has begun, so that another program's equal change is not taken for it. An
/// ordinary commit flushes no note: the system's cache keeps it if the process is killed. The file lies outside the
/// state directory, so it also shows that the journal was put back from an earlier time.
/// </summary>
internal sealed class CommitNotes : IDisposable
{
    private const int PageOctets = 4_096;

    private readonly Lock _gate = new();
    private readonly string _path;
    private readonly SafeFileHandle _file;
    private readonly Dictionary<string, (int Slot, CommitNote Note)> _notes = [];
    private readonly Stack<int> _free = new();
    private readonly long _lastWriteNs = long.MaxValue;
    private int _slots;
    private long _forces;

    /// <summary>Reads what the last run has noted.</summary>
    /// <param name="path">The file.</param>
    /// <param name="booted">When the machine was started.</param>
    internal CommitNotes(string path, DateTimeOffset booted)
    {
        (_path, _file) = (path, Disk.Open(path));
        CommitNote?[] found = [.. Disk.ReadAll(_file).Chunk(CommitNote.Octets).Select(slot => CommitNote.Read(slot))];
        _slots = Math.Max(found.Length, PageOctets / CommitNote.Octets);
        Positions = [.. found.OfType<CommitNote>().Select(note => note.Journal)];
        bool isSameBoot = false;
        if (found is [{ } started, ..])
        {
            isSameBoot = started.TimeNs >= NsOf(booted);
            _lastWriteNs = isSameBoot ? long.MaxValue : NsOf(booted);
        }

        for (int slot = 1; slot < found.Length; slot++)
        {
            if (found[slot] is { } note && (note.Progress != CommitProgress.Prepared || isSameBoot))
            {
                _notes[note.Digest] = (slot, Settled(note));
            }
        }
    }

    /// <summary>What the journal has held at least.</summary>
    internal IReadOnlyList<JournalPosition> Positions { get; }

    /// <summary>Flushes so far, for tests and figures.</summary>
    internal long Forces => Interlocked.Read(ref _forces);

    /// <inheritdoc/>
    public void Dispose() => _file.Dispose();

    /// <summary>The note of a branch, or null.</summary>
    internal CommitNote? Of(string digest)
    {
        lock (_gate)
        {
            return _notes.TryGetValue(digest, out (int Slot, CommitNote Note) found) ? found.Note : null;
        }
    }

    /// <summary>Writes a note for each record of the journal, drops all others, and flushes the file.</summary>
    internal void Start(HashSet<string> digests, JournalPosition journal)
    {
        _notes.Keys.Where(digest => !digests.Contains(digest)).ToList().ForEach(digest => _notes.Remove(digest));
        Enumerable.Range(1, _slots - 1).Except(_notes.Values.Select(one => one.Slot)).Reverse().ToList()
            .ForEach(_free.Push);
        foreach (string digest in digests)
        {
            CommitNote note = Of(digest) ?? new(digest, CommitProgress.Unknown, journal, _lastWriteNs);
            Put(note with { Journal = journal });
        }

        byte[] all = new byte[_slots * CommitNote.Octets];
        new CommitNote("", CommitProgress.Started, journal, NsOf(TimeProvider.System.GetUtcNow()))
            .Write(all.AsSpan(0, CommitNote.Octets));
        foreach ((int slot, CommitNote note) in _notes.Values)
        {
            note.Write(all.AsSpan(slot * CommitNote.Octets, CommitNote.Octets));
        }

        Disk.WriteAt(_file, 0, all, _path);
        Force();
    }

    /// <summary>Notes the progress of a branch, without a flush.</summary>
    internal void Write(string digest, CommitProgress progress, JournalPosition journal) =>
        Write(new CommitNote(digest, progress, journal, 0));

    /// <summary>Frees the slot of a branch whose end is durable.</summary>
    internal void Drop(string digest)
    {
        lock (_gate)
        {
            if (_notes.Remove(digest, out (int Slot, CommitNote Note) found))
            {
                _free.Push(found.Slot);
            }
        }
    }

    /// <summary>No commit begins any more. The notes then also hold after a reboot.</summary>
    internal void Stop()
    {
        if (_notes.Count > 0)
        {
            _notes.Values.Select(one => Settled(one.Note)).ToList().ForEach(Write);
            Force();
        }
    }

    internal void Force()
    {
        Disk.Force(_file, _path);
        Interlocked.Increment(ref _forces);
    }

    private static long NsOf(DateTimeOffset time) =>
        (time - DateTimeOffset.UnixEpoch).Ticks * TimeSpan.NanosecondsPerTick;

    private static CommitNote Settled(CommitNote note) =>
        note.Progress == CommitProgress.Prepared ? note with { Progress = CommitProgress.Waiting } : note;

    private void Write(CommitNote note)
    {
        Span<byte> slot = stackalloc byte[CommitNote.Octets];
        note.Write(slot);
        Disk.WriteAt(_file, (long)Put(note) * CommitNote.Octets, slot, _path);
    }

    private int Put(CommitNote note)
    {
        lock (_gate)
        {
            int slot = _notes.TryGetValue(note.Digest, out (int Slot, CommitNote Note) known) ? known.Slot
                : _free.TryPop(out int free) ? free
                : _slots++;
            _notes[note.Digest] = (slot, note);
            return slot;
        }
    }
}
