using System.Collections.Concurrent;

namespace Ccr.Client;

/// <summary>
/// Remembers the sets of databases whose recent transactions had a branch that changed nothing. Only for those sets
/// does a commit check for changes before the first phase. If only one branch has written, the check saves the
/// two-phase commit. If all have written, the check is wasted.
/// </summary>
internal sealed class ReadOnlyHistory
{
    private const int ChecksPerSighting = 64;
    private const int SetsMax = 1_000;

    private readonly ConcurrentDictionary<string, int> _checksLeft = new(StringComparer.Ordinal);

    /// <summary>True if the check for read-only branches is likely to pay off for these databases.</summary>
    public bool Expects(string databases)
    {
        if (!_checksLeft.TryGetValue(databases, out int left) || left <= 0)
        {
            return false;
        }

        _checksLeft[databases] = left - 1;
        return true;
    }

    /// <summary>Records that a branch of an action over these databases has changed nothing.</summary>
    public void Seen(string databases)
    {
        if (_checksLeft.Count < SetsMax || _checksLeft.ContainsKey(databases))
        {
            _checksLeft[databases] = ChecksPerSighting;
        }
    }
}
