using Ccr.AtomicActions.Contract;
using Ccr.Protocol.Ber;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Microsoft.Extensions.Logging;

namespace Ccr.CcrManager.Operator;

/// <summary>
/// What this node recorded of its actions, for sequence charts: two files that are filled in turn, so that they never
/// need more than their limit. One write a turn of a lane; never forced, so it survives a killed process and not a
/// killed machine. Each entry is a trace-reply frame of CCR-Link. A disk that fails turns tracing off, nothing else.
/// </summary>
/// <remarks>
/// Lanes write under the lock, so a reader only opens the files there (<see cref="Open()"/>). What it has open stays as
/// it is: a file that is to be filled anew is another one under the same name.
/// </remarks>
internal sealed class TraceStore : IDisposable
{
    private const int EventsPerEntryMax = 1_000; // so that each entry is a frame that can be read

    private readonly NodeName _self;
    private readonly long _octetsMax;
    private readonly BerWriter _writer = new();
    private readonly List<Arrow> _entry = [];
    private readonly Lock _lock = new();
    private readonly string[] _paths;
    private FileStream? _file;
    private int _current;

    /// <summary>A store in a folder; without a folder it keeps nothing.</summary>
    public TraceStore(string? directory, NodeName self, long octetsMax, ILogger logger)
    {
        _self = self;
        _octetsMax = octetsMax / 2;
        Logger = logger;
        _paths = directory is null ? [] : [Path.Combine(directory, "trace.0"), Path.Combine(directory, "trace.1")];
        if (directory is not null)
        {
            Begin(directory);
        }
    }

    /// <summary>The manager's log, for people.</summary>
    public ILogger Logger { get; }

    /// <summary>Records what left a lane in one turn.</summary>
    /// <param name="traced">What left in one turn of a lane.</param>
    /// <param name="at">
    /// When that turn began: then an effect at another node, whose turn began after ours was flushed, is never earlier
    /// than its cause.
    /// </param>
    public void Write(IReadOnlyList<Traced> traced, DateTimeOffset at)
    {
        if (_file is null)
        {
            return;
        }

        long nowUs = (at - DateTimeOffset.UnixEpoch).Ticks / TimeSpan.TicksPerMicrosecond;
        lock (_lock)
        {
            for (int i = 0; i < traced.Count; i++)
            {
                _entry.Add(new Arrow(traced[i], nowUs, _self));
                if (_entry.Count == EventsPerEntryMax || i == traced.Count - 1)
                {
                    Append(_entry);
                    _entry.Clear();
                }
            }
        }
    }

    /// <summary>What was recorded of an action, oldest first.</summary>
    /// <exception cref="IOException">The files cannot be read.</exception>
    public IReadOnlyList<TraceEvent> Read(AtomicActionId action)
    {
        TraceSearch search = new(action);
        TraceSearch.Run(Open(), [search]);
        return search.Found;
    }

    /// <summary>The files as they are now, the older first, each with the octets that are whole entries.</summary>
    /// <exception cref="IOException">They cannot be read.</exception>
    public IReadOnlyList<(FileStream File, long Octets)> Open()
    {
        List<(FileStream, long)> files = [];
        lock (_lock)
        {
            foreach (int index in _paths.Length == 0 ? [] : new[] { 1 - _current, _current })
            {
                if (File.Exists(_paths[index]))
                {
                    FileStream file = new(_paths[index], FileMode.Open, FileAccess.Read, Shared, bufferSize: 0);
                    files.Add((file, index == _current && _file is not null ? _file.Position : file.Length));
                }
            }
        }

        return files;
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        lock (_lock)
        {
            _file?.Dispose();
            _file = null;
        }
    }

    private const FileShare Shared = FileShare.ReadWrite | FileShare.Delete;

    private void Begin(string directory)
    {
        try
        {
            Directory.CreateDirectory(directory);
            _current = File.GetLastWriteTimeUtc(_paths[1]) > File.GetLastWriteTimeUtc(_paths[0]) ? 1 : 0;
            _file = OpenFile();
            _file.SetLength(TraceSearch.WholeEntries(_file));
            _file.Seek(0, SeekOrigin.End);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            Off(failure);
        }
    }

    private FileStream OpenFile() =>
        new(_paths[_current], FileMode.OpenOrCreate, FileAccess.ReadWrite, Shared, bufferSize: 0);

    private void Append(List<Arrow> entry)
    {
        if (_file is null)
        {
            return;
        }

        try
        {
            _writer.Reset();
            TraceReply.Write(_writer, reference: 0, entry);
            if (_file.Position + _writer.Length > _octetsMax)
            {
                _file.Dispose();
                _current = 1 - _current;
                File.Delete(_paths[_current]); // whoever reads it goes on with the old one
                _file = OpenFile();
            }

            _file.Write(_writer.Written);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            Off(failure);
        }
    }

    private void Off(Exception failure)
    {
        ManagerLog.TraceOff(Logger, failure.Message);
        _file?.Dispose();
        _file = null;
    }

    private readonly record struct Arrow(Traced Traced, long TimeUs, NodeName Node) : IBerValue
    {
        public void Write(BerWriter writer, int tag) =>
            TraceEvent.Write(writer, tag, Traced.Action, TimeUs, Node, Traced.From, Traced.To, Traced.What);
    }
}
