using Ccr.Resources.Databases;

namespace Ccr.Messaging;

/// <summary>The numbers that one transaction's messages have. A savepoint may have undone some.</summary>
internal sealed class WrittenMessages(string action, TimeProvider time)
{
    private const int ReservedMs = MessageSql.ReservedSeconds * 1_000;
    private const int KeptBytesMax = 16 * 1024, BytesOfRow = 512;

    private readonly long _began = time.GetTimestamp();
    private List<OutboxRow>? _kept = [];
    private HashSet<long>? _keys;
    private long _bytes;
    private int _statements;

    public SemaphoreSlim OneAtATime { get; } = new(1);

    public string Action { get; private set; } = action;

    public List<long> Numbers { get; } = [];

    public long? First => Numbers is [long first, ..] ? first : null;

    public long Last => Numbers[^1];

    /// <summary>All its messages, if they may now be sent without a read and without the sender's lock.</summary>
    public List<OutboxRow>? Kept => time.GetElapsedTime(_began).TotalMilliseconds < ReservedMs / 2 ? _kept : null;

    /// <summary>A message with a key is reserved by its time of retry instead.</summary>
    public static bool IsReserved(OutboxRow row) => row is { KeyHash: null, AgeMs: >= 0 and < ReservedMs };

    /// <summary>Returns the number of different keys with this one, or 0 for a message without a key.</summary>
    public int CountKeys(long? keyHash)
    {
        if (keyHash is not { } hash)
        {
            return 0;
        }

        (_keys ??= []).Add(hash);
        return _keys.Count;
    }

    /// <summary>False if the rows have this action already.</summary>
    public bool TryChangeAction(string now)
    {
        if (now == Action)
        {
            return false;
        }

        (Action, _kept) = (now, null);
        return true;
    }

    /// <summary>Takes the connection's count of statements. One after a message may have undone that.</summary>
    public void CheckStatements(int count)
    {
        _kept = First is null || count == _statements ? _kept : null;
        _statements = count + 1;
    }

    /// <summary>A message is final if no savepoint can undo it, and it waits for no other of its key.</summary>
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
