using System.Collections.Concurrent;
using Ccr.AtomicActionLog;
using Ccr.AtomicActionLog.Storage;
using Ccr.AtomicActions.Contract;
using Ccr.Core.Protocol.Messages.Profile;
using Ccr.FileServer.Records;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.Resources.Files.Records;

/// <summary>
/// Small values by key, in a log like the manager's, so that concurrent branches share their flushes. It takes a new
/// key only if it already holds the disk space to end it. So a full disk never makes it fail.
/// </summary>
internal sealed class Journal : IDisposable
{
    /// <summary>The largest value.</summary>
    internal const int ValueOctetsMax = 64 << 10;

    private const int LimitOctets = 16 << 20, LiveOctetsMax = 2 << 20, PageOctets = 512 << 10;

    /// <summary>What a record takes in the log beside its value, at most.</summary>
    private const int EnvelopeOctets = 128;

    /// <summary>Room that only the records of images with a file of their own may take.</summary>
    private const int SpareOctets = 64 << 10;

    private readonly Lock _gate = new();
    private readonly Dictionary<string, ReadOnlyMemory<byte>> _values;
    private readonly Queue<(TaskCompletionSource<long>? Flushed, int Freed)> _unflushed = new();
    private readonly ConcurrentQueue<long> _sequences = new();
    private readonly FasterAtomicActionLog _log;
    private readonly LogWriter _writer;
    private long _flushed;
    private long _octets;
    private string? _failure;

    /// <summary>Opens or creates the journal. It calls <paramref name="failed"/> once.</summary>
    /// <exception cref="LogFailedException">It is damaged, or cannot be used.</exception>
    internal Journal(string directory, TimeProvider time, Action<string> failed)
    {
        _log = FasterAtomicActionLog.Open(new LogOptions
        {
            Directory = directory,
            Node = Owner,
            Program = "file Server",
            LimitBytes = LimitOctets,
            Geometry = Geometry,
            WantedRoom = static live => RoomFor(live) + PageOctets,
            AllowVolatileDirectory = true,
            Time = time,
            Appended = _sequences.Enqueue,
        });
        LogStart start = _log.Self.Start!.Value;
        Start = new JournalPosition(JournalStarts.NameOf(start.Mark), start.Position);
        Earlier = JournalStarts.Read(new StartsFile(new LogFiles(directory)), _log.Self.Epoch - 1, start.Position - 1);
        _values = _log.Recovered.OfType<JournalEntry>().ToDictionary(entry => entry.Key, entry => entry.Value);
        _octets = _values.Values.Sum(OctetsOf);
        _writer = new LogWriter(_log, lanes: 1, (_, position) => Flushed(position), reason =>
        {
            failed(reason);
            Failed(reason);
        });
    }

    /// <summary>What every journal has in the place of a node's name.</summary>
    internal static NodeName Owner => NodeName.Parse("files");

    internal static LogGeometry Geometry => new(PageOctets, PageOctets);

    /// <summary>The first record of this start.</summary>
    internal JournalPosition Start { get; }

    /// <summary>The last durable record.</summary>
    internal JournalPosition Position => Start with { Record = _log.Position };

    /// <summary>The starts before this one.</summary>
    internal JournalStarts Earlier { get; }

    /// <summary>Flushes so far, for tests and figures.</summary>
    internal long Forces => _writer.Forces;

    /// <summary>The value of a key; empty where there is none.</summary>
    internal ReadOnlyMemory<byte> this[string key]
    {
        get
        {
            lock (_gate)
            {
                return _values.GetValueOrDefault(key);
            }
        }
    }

    internal List<string> Keys()
    {
        lock (_gate)
        {
            return [.. _values.Keys];
        }
    }

    /// <summary>True if this journal has had that record.</summary>
    internal bool Reaches(JournalPosition position) =>
        position.Start == Start.Start ? position.Record <= _log.Position : Earlier.Lacks(position) == 0;

    /// <summary>Adds a key. The task gives the record's number when it is durable. Null if there is no room.</summary>
    /// <param name="key">A new key.</param>
    /// <param name="value">Its value.</param>
    /// <param name="isAlone">True if nobody could share the flush. The calling thread then does it.</param>
    internal Task<long>? TryAdd(string key, ReadOnlyMemory<byte> value, bool isAlone)
    {
        lock (_gate)
        {
            long octets = _octets + OctetsOf(value);
            if (value.Length > ValueOctetsMax || octets > LiveOctetsMax)
            {
                return null;
            }

            if (RoomFor(octets) + SpareOctets > _log.Room)
            {
                _writer.Hand(0, [], writes: true); // an idle flush follows, at which the log tries to take more
                return null;
            }

            return ReplaceAsync(key, value, isAlone);
        }
    }

    /// <summary>Adds a key with a short value, however much is live, and returns the record's number.</summary>
    /// <exception cref="IOException">The disk is full.</exception>
    internal async Task<long> AddShortAsync(string key, ReadOnlyMemory<byte> value, bool isAlone)
    {
        while (true)
        {
            Task<long>? flush;
            bool fits;
            lock (_gate)
            {
                fits = RoomFor(_octets + OctetsOf(value)) <= _log.Room;
                flush = fits
                    ? ReplaceAsync(key, value, isAlone)
                    : _unflushed.LastOrDefault(one => one.Flushed is not null).Flushed?.Task; // it takes more room
            }

            long record = await (flush ?? throw new IOException(
                "The journal has no room for another transaction, because its disk is full.")).ConfigureAwait(true);
            if (fits)
            {
                return record;
            }
        }
    }

    /// <summary>Replaces a value by a short one, or removes it if that is empty, and awaits the flush.</summary>
    /// <exception cref="ForceFailedException">The journal has failed, and what is durable is unknown.</exception>
    internal Task<long> ReplaceAsync(string key, ReadOnlyMemory<byte> value, bool isAlone)
    {
        TaskCompletionSource<long> flushed = new(TaskCreationOptions.RunContinuationsAsynchronously);
        Append(new JournalEntry(key, value), flushed, isAlone);
        return flushed.Task;
    }

    /// <summary>Replaces or removes a value with the next flush. A crash before that brings the former back.</summary>
    internal void ReplaceLater(string key, ReadOnlyMemory<byte> value) =>
        Append(new JournalEntry(key, value), flushed: null, isAlone: false);

    /// <summary>Flushes what is left, and closes the log.</summary>
    public void Dispose()
    {
        _writer.Dispose();
        _log.Dispose();
    }

    /// <summary>
    /// Each live record may still be written, be copied by one checkpoint, be replaced, and be removed. The rest is for
    /// the unused ends of pages.
    /// </summary>
    private static long RoomFor(long live) => (5 * live) + (PageOctets / 2);

    private static int OctetsOf(ReadOnlyMemory<byte> value) => value.IsEmpty ? 0 : value.Length + EnvelopeOctets;

    private void Append(JournalEntry entry, TaskCompletionSource<long>? flushed, bool isAlone)
    {
        lock (_gate)
        {
            if (_failure is not null)
            {
                flushed?.SetException(new ForceFailedException(_failure));
                return;
            }

            _values.Remove(entry.Key, out ReadOnlyMemory<byte> former);
            if (!entry.Value.IsEmpty)
            {
                _values.Add(entry.Key, entry.Value);
            }

            _octets += OctetsOf(entry.Value);
            _unflushed.Enqueue((flushed, OctetsOf(former)));
            _writer.Hand(0, [(entry, flushed is not null)], writes: isAlone);
        }
    }

    private void Flushed(long position)
    {
        lock (_gate)
        {
            for (; _flushed < position; _flushed++)
            {
                (TaskCompletionSource<long>? flushed, int freed) = _unflushed.Dequeue();
                _sequences.TryDequeue(out long sequence);
                _octets -= freed;
                flushed?.SetResult(sequence);
            }
        }
    }

    private void Failed(string reason)
    {
        lock (_gate)
        {
            _failure = reason;
            while (_unflushed.TryDequeue(out (TaskCompletionSource<long>? Flushed, int Freed) waiting))
            {
                waiting.Flushed?.SetException(new ForceFailedException(reason));
            }
        }
    }
}
