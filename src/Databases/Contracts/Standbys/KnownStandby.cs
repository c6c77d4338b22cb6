using System.Numerics;

namespace Ccr.Resources.Xa;

internal enum StandbyTrouble
{
    None,
    Unreadable,
    Behind,
    Slow,
    Stuttering,
    Disconnected,
}

/// <summary>
/// Decides whether commits wait for one standby (ADR 0046). It times one position of the primary at a time, until the
/// standby has that position. Only proven delays count, so rare readings and a paused process blame no standby.
/// </summary>
internal sealed class KnownStandby(Receiver receiver)
{
    /// <summary>A standby is left out when it has needed so long for one position.</summary>
    public const int StallMs = 3_000;

    /// <summary>It is also left out when it has needed so long for three of the last five positions.</summary>
    public const int SlowMs = 500;

    /// <summary>A standby that does not return counts as removed after this time.</summary>
    public const int ForgottenMs = 600_000;

    /// <summary>A slow standby of an idle server is tried again after this time.</summary>
    private const int RetryMs = 10_000;

    private const uint LastFive = 0b11111;

    /// <summary>
    /// It is also left out when slow positions have taken half of this time, until they take a quarter.
    /// </summary>
    private const int WindowMs = 20_000;

    private readonly Queue<(long AtMs, long LateMs)> _delays = [];

    private long _timed, _timedAtMs, _slowAtMs, _lateMs;
    private uint _slowBits;
    private bool _isTimedSlow, _stutters, _isBehind = receiver.Kind == ReceiverKind.CatchingUp;
    private bool _isGone = receiver.Kind == ReceiverKind.Missing;

    public Receiver Last { get; private set; } = receiver;

    /// <summary>When a reading first lacked it. Null while it is connected.</summary>
    public long? LeftAtMs { get; private set; }

    /// <summary>The server's entry for it, while it is missing there.</summary>
    public Receiver? Expected { get; set; }

    public StandbyTrouble Trouble => _isGone ? StandbyTrouble.Disconnected
        : Last.Position == 0 ? StandbyTrouble.Unreadable
        : _isBehind ? StandbyTrouble.Behind
        : BitOperations.PopCount(_slowBits & LastFive) >= 3 ? StandbyTrouble.Slow
        : _stutters ? StandbyTrouble.Stuttering
        : StandbyTrouble.None;

    /// <summary>
    /// Takes a reading that lacks the standby. Commits wait for its return as for a stall, because the loss of the
    /// connection may be the beginning of a failover.
    /// </summary>
    public void Miss(long beganMs, long endedMs)
    {
        LeftAtMs ??= endedMs;
        _isGone = Trouble != StandbyTrouble.None || beganMs - LeftAtMs >= StallMs;
    }

    /// <summary>Takes a reading that has the standby.</summary>
    /// <param name="now">The standby in that reading.</param>
    /// <param name="flushed">The primary's position in that reading.</param>
    /// <param name="beganMs">When the reading was requested.</param>
    /// <param name="endedMs">When it has arrived.</param>
    public void Take(Receiver now, long flushed, long beganMs, long endedMs)
    {
        // After a reconnect the position is unknown until the standby's first reply.
        now = now with { Position = flushed == 0 ? 0 : now.Position == 0 ? Last.Position : now.Position };
        _timed = Math.Min(_timed, flushed); // the primary's log may have been reset
        (Last, LeftAtMs, _isBehind, _isGone) = (now, null, _isBehind || _isGone, false);
        if (now.Position < _timed)
        {
            long lateMs = beganMs - _timedAtMs;
            _slowBits = lateMs > SlowMs && !_isTimedSlow ? (_slowBits << 1) | 1 : _slowBits;
            _isTimedSlow |= lateMs > SlowMs;
            _slowAtMs = _isTimedSlow ? endedMs : _slowAtMs;
            (_isBehind, _lateMs) = (_isBehind || lateMs >= StallMs, lateMs);
            return;
        }

        CountDelay(endedMs);
        bool wasTimely = _timed > 0 && !_isTimedSlow, hasAll = now.Position >= flushed;
        _slowBits <<= wasTimely && endedMs - _timedAtMs <= SlowMs ? 1 : 0;
        _isBehind &= !wasTimely && !hasAll;
        if (Trouble == StandbyTrouble.Slow && (hasAll || wasTimely) && endedMs - _slowAtMs >= RetryMs)
        {
            _slowBits = 0b11; // one more slow position leaves it out again
        }

        (_timed, _timedAtMs, _isTimedSlow) = (hasAll || now.Position == 0 ? 0 : flushed, endedMs, false);
    }

    /// <summary>A longer delay than a stall has left the standby out, and has made no commit wait.</summary>
    private void CountDelay(long nowMs)
    {
        if (_isTimedSlow)
        {
            _delays.Enqueue((nowMs, Math.Min(_lateMs, StallMs)));
        }

        while (_delays.TryPeek(out (long AtMs, long) oldest) && nowMs - oldest.AtMs > WindowMs)
        {
            _delays.Dequeue();
        }

        // A standby that is always slow has its own rule, which lets it return sooner.
        if (Trouble == StandbyTrouble.Slow)
        {
            _delays.Clear();
        }

        _stutters = _delays.Sum(one => one.LateMs) >= WindowMs / (_stutters ? 4 : 2);
    }
}
