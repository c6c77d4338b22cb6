using System.Numerics;

namespace Ccr.Resources.Xa;

internal enum StandbyTrouble
{
    None,
    Unreadable,
    Behind,
    Slow,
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

    private long _timed, _timedAtMs, _slowAtMs;
    private uint _slowBits;
    private bool _isTimedSlow, _isGone, _isBehind = receiver.Kind == ReceiverKind.CatchingUp;

    public Receiver Last { get; private set; } = receiver;

    /// <summary>When a reading first lacked it. Null while it is connected.</summary>
    public long? LeftAtMs { get; private set; }

    public StandbyTrouble Trouble => _isGone ? StandbyTrouble.Disconnected
        : Last.Position == 0 ? StandbyTrouble.Unreadable
        : _isBehind ? StandbyTrouble.Behind
        : BitOperations.PopCount(_slowBits & LastFive) >= 3 ? StandbyTrouble.Slow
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
        now = now.Position == 0 ? now with { Position = Last.Position } : now;
        (Last, LeftAtMs, _isBehind, _isGone) = (now, null, _isBehind || _isGone, false);
        if (now.Position < _timed)
        {
            long lateMs = beganMs - _timedAtMs;
            _slowBits = lateMs > SlowMs && !_isTimedSlow ? (_slowBits << 1) | 1 : _slowBits;
            _isTimedSlow |= lateMs > SlowMs;
            _slowAtMs = _isTimedSlow ? endedMs : _slowAtMs;
            _isBehind |= lateMs >= StallMs;
            return;
        }

        bool wasTimely = _timed > 0 && !_isTimedSlow, hasAll = now.Position >= flushed;
        _slowBits <<= wasTimely && endedMs - _timedAtMs <= SlowMs ? 1 : 0;
        _isBehind &= !wasTimely && !hasAll;
        if (Trouble == StandbyTrouble.Slow && (hasAll || wasTimely) && endedMs - _slowAtMs >= RetryMs)
        {
            _slowBits = 0b11; // one more slow position leaves it out again
        }

        (_timed, _timedAtMs, _isTimedSlow) = (hasAll || now.Position == 0 ? 0 : flushed, endedMs, false);
    }
}
