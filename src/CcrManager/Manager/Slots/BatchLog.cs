using System.Buffers;
using System.Formats.Asn1;
using Ccr.AtomicActions;
using Ccr.AtomicActions.Contract;
using Ccr.Protocol.Ber;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.CcrManager;

/// <summary>The outcome of writing a batch.</summary>
internal enum BatchFate
{
    /// <summary>The batch is durable, and every later owner of the slot reads it.</summary>
    Written,

    /// <summary>The slot was taken over first. No owner will ever read the batch.</summary>
    Rejected,

    /// <summary>The batch may be written or rejected.</summary>
    Unknown,

    /// <summary>
    /// The batch was not written, because the store has lost earlier batches. Only a snapshot can follow.
    /// </summary>
    NeedsSnapshot,
}

/// <summary>Stores the batches of one log. It is called by one thread at a time.</summary>
internal interface IBatchStore
{
    /// <summary>Why a batch was not written.</summary>
    string Failure { get; }

    /// <summary>Writes a batch as a whole, and waits while the store is down.</summary>
    /// <param name="batch">Log records, one after the other.</param>
    /// <param name="replaces">True if the batch replaces all earlier batches, in the same transaction.</param>
    BatchFate Write(ReadOnlyMemory<byte> batch, bool replaces);
}

/// <summary>
/// The log in a shared store (ADR 0021). Each flush is one batch of the usual records. A snapshot is a batch with an
/// epoch record and all live records, which replaces the earlier ones, so the log stays small (SEM-19).
/// </summary>
internal sealed class BatchLog : IAtomicActionLog
{
    public const int BatchesPerSnapshot = 512;

    /// <summary>A snapshot is one statement, and MariaDB accepts 16 MiB by default.</summary>
    private const int LiveBytesMax = 4 << 20, BatchBytesMax = 1 << 20;
    private const int RecordFormat = 2;
    private const int WriteWaitMs = 1_000;

    private readonly Lock _lock = new();
    private readonly IBatchStore _store;
    private readonly LiveRecords _live = new();
    private readonly BerWriter _writer = new(4096);
    private readonly ArrayBufferWriter<byte> _batch = new();
    private readonly List<AtomicActionId> _commits = [];
    private List<LogContent> _recovered;
    private long _sequence, _forced, _bytesSinceSnapshot;
    private int _batches;
    private bool _isOver;

    /// <summary>Reads what earlier owners wrote. <see cref="WriteSnapshot"/> has to follow.</summary>
    /// <exception cref="InvalidDataException">A record is damaged, missing, or of a later version.</exception>
    public BatchLog(ManagerIdentity self, IEnumerable<byte[]> batches, IBatchStore store)
    {
        (Self, _store) = (self, store);
        foreach (byte[] batch in batches)
        {
            Read(batch);
        }

        _forced = _sequence;
        _recovered = _live.Snapshot();
    }

    public ManagerIdentity Self { get; }

    public long Position => Volatile.Read(ref _forced);

    /// <summary>The outcomes for the callers whose commit was in progress when this log ended.</summary>
    public LastCommits Commits { get; } = new();

    public IReadOnlyList<LogContent> Recovered => Interlocked.Exchange(ref _recovered, []);

    public bool IsFull => _live.Octets > LiveBytesMax;

    /// <summary>The size of the live records, and the size at which the log is full. Any thread may read it.</summary>
    public (long Bytes, long Limit) LiveSize => (_live.Octets, LiveBytesMax);

    public bool HasUnfinished => _live.HasTransactions;

    /// <summary>The records of transactions. Null while a write is stuck, or a commit record is not stored.</summary>
    public LogContent[]? StoredTransactions()
    {
        if (!_lock.TryEnter(WriteWaitMs))
        {
            return null;
        }

        try
        {
            return _commits.Count > 0 || _isOver
                ? null
                : [.. _live.Snapshot().Where(one => !one.NeedsNoWork)];
        }
        finally
        {
            _lock.Exit();
        }
    }

    public void Append(LogContent content)
    {
        lock (_lock)
        {
            ThrowIfOver();
            _live.Apply(content, Encode(content));
            if (content is LogCommit commit)
            {
                _commits.Add(commit.Action);
            }

            if (_batch.WrittenCount >= BatchBytesMax)
            {
                Force();
            }
        }
    }

    public void Force()
    {
        lock (_lock)
        {
            ThrowIfOver();
            if (_batch.WrittenCount == 0)
            {
                return;
            }

            // Never more than half of all that is written goes into snapshots.
            if (_bytesSinceSnapshot >= _live.Octets
                && (_batches >= BatchesPerSnapshot || _bytesSinceSnapshot >= LiveBytesMax))
            {
                WriteSnapshot();
            }
            else
            {
                Write(replaces: false);
            }
        }
    }

    /// <summary>Flushes the log as a snapshot. Any thread may call it.</summary>
    /// <exception cref="LogFailedException">The snapshot was not written, or its outcome is unknown.</exception>
    public void WriteSnapshot()
    {
        lock (_lock)
        {
            ThrowIfOver();
            _batch.ResetWrittenCount();
            Encode(new EpochRecord(Self, RecordFormat));
            _live.Snapshot().ForEach(content => Encode(content));
            Write(replaces: true);
        }
    }

    public void Dispose()
    {
        lock (_lock)
        {
            try
            {
                Force();
            }
            catch (LogFailedException)
            {
                // The store knows of the failure, and does not mark the slot as settled.
            }

            _isOver = true;
            Commits.Close();
        }
    }

    private void Read(ReadOnlySpan<byte> batch)
    {
        while (!batch.IsEmpty)
        {
            bool isWhole =
                AsnDecoder.TryReadEncodedValue(batch, AsnEncodingRules.BER, out _, out _, out _, out int size);
            LogRecordVerdict verdict = LogRecordVerdict.NotARecord;
            LogRecord record = (isWhole ? LogRecord.Decode(batch[..size], Self.Log, out verdict) : null)
                ?? throw new InvalidDataException($"the record after number {_sequence} cannot be read ({verdict})");
            if (_sequence == 0 ? record.Content is not EpochRecord : record.Sequence != _sequence + 1)
            {
                throw new InvalidDataException($"records before number {record.Sequence} are missing");
            }

            _sequence = record.Sequence;
            _live.Apply(record.Content, size);
            batch = batch[size..];
        }
    }

    private int Encode(LogContent content)
    {
        _writer.Reset();
        new LogRecord(Self.Log, ++_sequence, content).Write(_writer);
        _batch.Write(_writer.Written);
        return _writer.Length;
    }

    private void Write(bool replaces)
    {
        BatchFate outcome = BatchFate.Unknown;
        try
        {
            outcome = _store.Write(_batch.WrittenMemory, replaces);
        }
        finally
        {
            if (outcome != BatchFate.NeedsSnapshot)
            {
                Commits.Add(_commits, outcome);
                _commits.Clear();
                _isOver = outcome != BatchFate.Written;
            }
        }

        if (outcome == BatchFate.NeedsSnapshot)
        {
            WriteSnapshot();
            return;
        }

        ThrowIfOver();
        (_batches, _bytesSinceSnapshot) = replaces ? (0, 0) : (_batches + 1, _bytesSinceSnapshot + _batch.WrittenCount);
        _batch.ResetWrittenCount();
        Volatile.Write(ref _forced, _sequence);
    }

    private void ThrowIfOver()
    {
        if (_isOver)
        {
            throw new LogFailedException(_store.Failure);
        }
    }
}
