using Ccr.AtomicActionLog;
using Ccr.AtomicActionLog.Storage;
using Ccr.AtomicActions.Contract;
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

    private readonly Lock _gate = new();
    private readonly Dictionary<string, ReadOnlyMemory<byte>> _values;
    private readonly Queue<(TaskCompletionSource? Flushed, int Freed)> _unflushed = new();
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
        });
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

    internal List<ReadOnlyMemory<byte>> Values()
    {
        lock (_gate)
        {
            return [.. _values.Values];
        }
    }

    /// <summary>Adds a key. The task ends when that is durable. Null if there is no room for it.</summary>
    /// <param name="key">A new key.</param>
    /// <param name="value">Its value.</param>
    /// <param name="isAlone">True if nobody could share the flush. The calling thread then does it.</param>
    internal Task? TryAdd(string key, ReadOnlyMemory<byte> value, bool isAlone)
    {
        lock (_gate)
        {
            long octets = _octets + OctetsOf(value);
            if (value.Length > ValueOctetsMax || octets > LiveOctetsMax)
            {
                return null;
            }

            if (RoomFor(octets) > _log.Room)
            {
                _writer.Hand(0, [], writes: true); // an idle flush follows, at which the log tries to take more
                return null;
            }

            return ReplaceAsync(key, value, isAlone);
        }
    }

    /// <summary>Replaces a value by a shorter one, or removes it if that is empty, and awaits the flush.</summary>
    /// <exception cref="ForceFailedException">The journal has failed, and what is durable is unknown.</exception>
    internal Task ReplaceAsync(string key, ReadOnlyMemory<byte> value, bool isAlone)
    {
        TaskCompletionSource flushed = new(TaskCreationOptions.RunContinuationsAsynchronously);
        Append(new JournalEntry(key, value), flushed, isAlone);
        return flushed.Task;
    }

    /// <summary>Removes a key with the next flush. A crash before that brings it back.</summary>
    internal void RemoveLater(string key) => Append(new JournalEntry(key, default), flushed: null, isAlone: false);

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

    private void Append(JournalEntry entry, TaskCompletionSource? flushed, bool isAlone)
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
                (TaskCompletionSource? flushed, int freed) = _unflushed.Dequeue();
                _octets -= freed;
                flushed?.SetResult();
            }
        }
    }

    private void Failed(string reason)
    {
        lock (_gate)
        {
            _failure = reason;
            while (_unflushed.TryDequeue(out (TaskCompletionSource? Flushed, int Freed) waiting))
            {
                waiting.Flushed?.SetException(new ForceFailedException(reason));
            }
        }
    }
}
