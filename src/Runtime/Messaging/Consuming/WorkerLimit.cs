namespace Ccr.Messaging;

/// <summary>
/// Limits how many messages a consumer works on at once. Behind a pooler, recovery competes with the handlers for the
/// pooler's connections. No client can read the pooler's size. So the size is inferred from attempts that wait for
/// their first statement.
/// </summary>
internal sealed class WorkerLimit(int concurrency)
{
    private const int EnteringMin = 8, StallMs = 500, HeadroomMax = 5;

    /// <summary>
    /// Measuring the limit saturates the pooler for the length of one stall. So a limit stays in force many times as
    /// long as that stall.
    /// </summary>
    private const int StallsPerLimit = 30, DurationMsMin = 30_000, DurationMsMax = 600_000;

    private readonly Dictionary<HeldMessage, long> _enteringSinceMs = [];
    private bool _isPooled = true;
    private int _working, _limit;
    private long _limitUntilMs;

    /// <summary>
    /// Only attempts that began after this time count as queued at the pooler. A pooler serves in order, so an attempt
    /// that was overtaken waits for something else.
    /// </summary>
    private long _queuedAfterMs = long.MinValue;

    public bool Allows(int busy, long nowMs) => busy < concurrency && (!_isPooled
        || (_enteringSinceMs.Count < Math.Max(EnteringMin, _working / 2) && (busy < _limit || nowMs >= _limitUntilMs)));

    public void Start(HeldMessage message, long nowMs) => _enteringSinceMs.Add(message, nowMs);

    /// <summary>Records that the attempt has got its connection.</summary>
    public void Enter(HeldMessage message, bool isPooled)
    {
        if (_enteringSinceMs.Remove(message, out long sinceMs))
        {
            (_isPooled, _queuedAfterMs) = (isPooled, Math.Max(_queuedAfterMs, sinceMs - 1));
            _working++;
        }
    }

    public void End(HeldMessage message, long nowMs)
    {
        if (_enteringSinceMs.Remove(message))
        {
            return;
        }

        long stallMs = _isPooled && _working > 1
            ? nowMs - _enteringSinceMs.Values.Where(since => since > _queuedAfterMs).DefaultIfEmpty(nowMs).Min()
            : 0;
        if (stallMs >= StallMs)
        {
            _limit = _working - Math.Clamp(_working / 5, 1, HeadroomMax);
            _limitUntilMs = nowMs + Math.Clamp(StallsPerLimit * stallMs, DurationMsMin, DurationMsMax);
            _queuedAfterMs = nowMs;
        }

        _working--;
    }
}
