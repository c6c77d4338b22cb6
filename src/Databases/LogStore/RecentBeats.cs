namespace Ccr.Resources.Databases;

/// <summary>
/// The counter of a slot after its last heartbeats. Heartbeats wait for no asynchronous standby, so its promotion may
/// lose the latest ones, although it has all writes to the log (ADR 0046).
/// </summary>
internal sealed class RecentBeats(long taken, string origin)
{
    /// <summary>These take about 7 s, the longest time for which a write waits for a standby.</summary>
    private const int LosableMax = 6;

    private readonly Queue<(long Beat, bool HadStandby)> _recent = new([(taken, false)]);
    private string _origin = origin;

    /// <summary>Takes the counter from before a heartbeat. Returns false if only an old copy can have it.</summary>
    /// <param name="beat">The counter.</param>
    /// <param name="originNow">The store's origin, which a promotion changes.</param>
    /// <param name="hasStandby">True if the server has an asynchronous standby.</param>
    public bool TryAdd(long beat, string originNow, bool hasStandby)
    {
        bool isLower = beat < _recent.Last().Beat;
        bool isPromoted = !Xa.Fingerprint.AreSame(_origin, originNow) && _recent.Any(one => one.HadStandby);
        bool isPossible = !isLower || (isPromoted && beat >= _recent.Peek().Beat);
        while (_recent.Count > (isLower ? 0 : LosableMax))
        {
            _recent.Dequeue();
        }

        if (isLower)
        {
            _recent.Enqueue((beat, false));
        }

        _recent.Enqueue((beat + 1, hasStandby));
        _origin = originNow;
        return isPossible;
    }
}
