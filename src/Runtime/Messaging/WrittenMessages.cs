using Ccr.Databases.Messages;
using Ccr.Resources.Databases;

namespace Ccr.Messaging;

/// <summary>
/// The outbox messages that one transaction has written, by sequence number. A savepoint may have undone some of them.
/// </summary>
internal sealed class WrittenMessages(string action, TimeProvider time)
{
    private const int ReservedMs = MessageSql.ReservedSeconds * 1_000;
    private const int KeptBytesMax = 16 * 1024, BytesOfRow = 512, JobBytesMax = 256 * 1024;

    private readonly long _began = time.GetTimestamp();
    private List<OutboxRow>? _kept = [];
    private HashSet<long>? _keys;
    private long _bytes, _jobBytes;
    private int _statements;

    public SemaphoreSlim OneAtATime { get; } = new(1);

    public string Action { get; private set; } = action;

    public List<long> Numbers { get; } = [];

    /// <summary>The rows of the job queue. Only the first ones keep their bodies.</summary>
    public List<JobRow> Jobs { get; } = [];

    public bool IsEmpty => Numbers.Count + Jobs.Count == 0;

    public long? First => Numbers is [long first, ..] ? first : null;

    public long Last => Numbers[^1];

    /// <summary>
    /// The in-memory copies of all the messages, if they may now be sent without a read and without the sender's lock.
    /// Otherwise null.
    /// </summary>
    public List<OutboxRow>? Kept => time.GetElapsedTime(_began).TotalMilliseconds < ReservedMs / 2 ? _kept : null;

    /// <summary>
    /// True while a new row without a key is reserved for its writer. A row with a key is reserved by its retry time
    /// instead.
    /// </summary>
    public static bool IsReserved(OutboxRow row) => row is { KeyHash: null, AgeMs: >= 0 and < ReservedMs };

    /// <summary>
    /// Adds a key, and returns the number of distinct keys so far. Returns 0 for a message without a key.
    /// </summary>
    public int CountKeys(long? keyHash)
    {
        if (keyHash is not { } hash)
        {
            return 0;
        }

        (_keys ??= []).Add(hash);
        return _keys.Count;
    }

    /// <summary>
    /// Replaces the transaction's description. Returns false if the rows already have this description.
    /// </summary>
    public bool TryChangeAction(string description)
    {
        if (description == Action)
        {
            return false;
        }

        (Action, _kept) = (description, null);
        Jobs.ForEach(row => row.Action = description);
        return true;
    }

    /// <summary>
    /// Drops the in-memory copies if the connection has executed another statement since the last message. That
    /// statement may have undone the message.
    /// </summary>
    public void CheckStatements(int count)
    {
        _kept = First is null || count == _statements ? _kept : null;
        _statements = count + 1;
    }

    public void Add(JobRow row)
    {
        _jobBytes += BytesOfRow + row.Headers.Length + row.Body!.Length;
        row.Body = _jobBytes <= JobBytesMax ? row.Body : null;
        Jobs.Add(row);
    }

    /// <summary>
    /// Records a written message. It is final if no savepoint can undo it, and it waits for no other message of its
    /// key.
    /// </summary>
    public void Add(long number, bool isFinal, OutboxMessage message, long? keyHash, string headers, byte[] body)
    {
        Numbers.Add(number);
        _bytes += BytesOfRow + headers.Length + body.Length;
        _kept = isFinal && _bytes <= KeptBytesMax ? _kept : null;
        _kept?.Add(new OutboxRow
        {
            Seq = number,
            Id = message.Id,
            Destination = message.Destination,
            Key = message.Key,
            KeyHash = keyHash,
            Headers = headers,
            Body = body,
            Action = Action,
        });
    }
}
