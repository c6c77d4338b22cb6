using Ccr.Resources.Databases;

namespace Ccr.Messaging;

/// <summary>
/// The sequence number of the last message that this process has deleted, for each recent key. A key has no row up to
/// that number, so a search for earlier messages can begin there. This holds only until the server restarts, because a
/// restore repeats numbers.
/// </summary>
/// <param name="serverStart">PostgreSQL's start time in microseconds, or 0.</param>
internal sealed class DeletedKeys(long serverStart)
{
    private const int KeysMax = 50_000;

    private readonly Lock _lock = new();
    private readonly Dictionary<long, long> _last = [];

    public long ServerStart => serverStart;

    public long LastOf(long keyHash)
    {
        lock (_lock)
        {
            return _last.GetValueOrDefault(keyHash);
        }
    }

    /// <summary>Records deleted rows, which must be sorted by sequence number.</summary>
    public void Add(IEnumerable<OutboxRow> deleted)
    {
        lock (_lock)
        {
            if (_last.Count >= KeysMax)
            {
                _last.Clear();
            }

            foreach (OutboxRow row in deleted.Where(row => row.KeyHash is not null))
            {
                _last[row.KeyHash!.Value] = row.Seq;
            }
        }
    }
}
