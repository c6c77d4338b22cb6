namespace Ccr.Artemis;

/// <content>
/// Direct commits (ADR 38), which write only to the <see cref="CommitLog"/>. Their records are repeated at the start of
/// the journal's next entry. So the state is that of the journal, plus the log's entries with higher numbers.
/// </content>
internal sealed partial class GroupStore
{
    /// <summary>The log may take one part in so many of the space that the group has left.</summary>
    private const int LogShare = 4;

    private const int CommitsPerCleanup = 4;

    private readonly Lock _emptying = new();
    private readonly List<JournalRecord> _onlyInLog = [];
    private readonly List<SegmentBuffer> _unlogged = [];
    private HashSet<long> _sending = [];
    private CommitLog? _log;
    private int _lastBufferBytes = JacketProtocol.PageBytes;
    private volatile bool _isLogAllocated;

    /// <summary>The size of each half of the log. Tests use small ones.</summary>
    internal int HalfBytes { get; set; } = CommitLog.DefaultHalfBytes;

    /// <summary>While set, a small checkpoint is stored in memory until it is committed or journaled.</summary>
    internal bool BuffersSegments { get; set; }

    /// <summary>Looking for unused data takes CPU time from the next response, so most commits skip it.</summary>
    internal bool IsCleanupDue =>
        Read(state => state.LastNumber % CommitsPerCleanup == 0 || _onlyInLog.Count == 0 || _log?.HalfToEmpty >= 0);

    private long LogBytes => _isLogAllocated ? 2L * HalfBytes : 0;

    /// <summary>Allocates the log, or empties a half of it. Checkpoints can commit meanwhile.</summary>
    internal void MaintainLog()
    {
        if (!_isLogAllocated && Room() / LogShare >= 2L * HalfBytes)
        {
            CommitLog.Allocate(_directory, HalfBytes);
            _isLogAllocated = true;
        }

        lock (_emptying)
        {
            if (Read(_ => _log?.HalfToEmpty) is not { } half)
            {
                return;
            }

            Segments.MoveToFiles(Read(_ => _log!.SegmentsIn(half)));
            lock (_stateLock)
            {
                long next = CommitLog.NewGeneration();
                Append(half == 0 ? _state.Agreement! with { First = next } : _state.Agreement! with { Second = next });
                _log!.Emptied(half);
            }
        }
    }

    /// <summary>Durably agrees to direct commits. False while the log is not allocated.</summary>
    internal bool TryAgreeToDirectCommits()
    {
        lock (_stateLock)
        {
            if (_log is null && _isLogAllocated)
            {
                Append(new DirectCommitsAgreed(HalfBytes, CommitLog.NewGeneration(), CommitLog.NewGeneration(), 0));
                _log = new CommitLog(_directory.Open(CommitLog.FileName), HalfBytes);
            }

            return _log is { IsSealed: false };
        }
    }

    /// <summary>After a crash, no checkpoint gets a number up to this one.</summary>
    internal void ReserveNumbers(long last)
    {
        lock (_stateLock)
        {
            Append(_state.Agreement! with { Reserved = last });
        }
    }

    /// <summary>The segments that a checkpoint needs, which stay until they are released. Null if damaged.</summary>
    internal SegmentFile[]? HoldSegments(long number)
    {
        lock (_writing)
        {
            _sending = Retention.Needed([number], Segments)?.Ids ?? [];
            SegmentFile[] files = [.. _sending.Order().Select(Segments.ById).OfType<SegmentFile>()];
            return files.Length > 0 && files.Length == _sending.Count ? files : null;
        }
    }

    internal void ReleaseSegments() => _sending = [];

    /// <summary>Durably commits a checkpoint, with one flush if it fits into the log.</summary>
    /// <param name="taken">The checkpoint.</param>
    /// <param name="received">
    /// Segments in memory, on a backup. They join the store once they are durable, because a base replaces others.
    /// </param>
    internal void CommitDirectly(StoredCheckpoint taken, params SegmentFile[] received)
    {
        lock (_stateLock)
        {
            if (_log is null || taken.Number <= _state.LastNumber)
            {
                throw new InvalidDataException($"Checkpoint {taken.Number} is out of date.");
            }

            JournalRecord[] records = RecordsOf(taken);
            _unlogged.RemoveAll(one => !one.IsInMemory && !one.HasFile);
            SegmentBuffer[] buffers = [.. _unlogged, .. received.Select(file => file.Buffer!)];
            bool isLogged = _log.TryAppend(_state.Agreement!, records, buffers);
            Segments.MoveToFiles(isLogged ? [] : buffers);
            _unlogged.Clear();
            Array.ForEach(received, Segments.Adopt);
            if (isLogged)
            {
                _onlyInLog.AddRange(records);
                Array.ForEach(records, _state.Apply);
            }
            else
            {
                Append(records);
            }
        }
    }

    /// <summary>Moves everything out of the log, and withdraws the agreement. Earlier releases can read that.</summary>
    internal void EndDirectCommits()
    {
        lock (_emptying)
        {
            lock (_stateLock)
            {
                if (_state.Agreement is null)
                {
                    return;
                }

                _log?.IsSealed = true;
                Segments.MoveToFiles();
                _state.SkipTo(_number);
                _journal.Rewrite([.. _state.ToRecords().Where(record => record is not DirectCommitsAgreed)]);
                _onlyInLog.Clear();
                _log?.Dispose();
                (_log, _state.Agreement) = (null, null);
            }
        }
    }

    /// <summary>The checkpoint is listed under the transaction in which the nodes have agreed.</summary>
    private JournalRecord[] RecordsOf(StoredCheckpoint taken)
    {
        CheckpointCommitted committed = new(taken.Number);
        return _state.Candidates.LastOrDefault() is { Action: { } action, Branch: { } branch, Manager: { } manager }
            ? [taken, new CheckpointPrepared(taken.Number, action, branch, manager), committed]
            : [taken, committed];
    }

    private void NoteUnlogged(SegmentFile file)
    {
        if (file.Buffer is { } buffer)
        {
            lock (_stateLock)
            {
                _unlogged.Add(buffer);
                _lastBufferBytes = (int)buffer.Length;
            }
        }
    }

    private void ReplayLog()
    {
        using CommitLogReader? log = CommitLogReader.Open(_directory, _state, searches: true);
        if (log is not null)
        {
            log.Flush();
            Segments.AddLogged(log.ReadSegments());
            _onlyInLog.AddRange(log.RecordsAfter(_state.LastNumber));
            _onlyInLog.ForEach(_state.Apply);
        }
    }

    private void CloseLog()
    {
        try
        {
            if (_log is not null)
            {
                EndDirectCommits();
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            _log?.Dispose(); // the next start replays it, as after a crash
            _log = null;
        }
    }
}
