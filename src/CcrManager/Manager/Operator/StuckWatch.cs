using Ccr.CcrManager.Lanes;
using Ccr.Protocol;
using Ccr.Protocol.Messages;
using Microsoft.Extensions.Logging;

namespace Ccr.CcrManager.Operator;

/// <summary>
/// Looks every few seconds whether actions wait for others for minutes: in doubt, or decided and not confirmed by all.
/// The log gets one line for all of them, then one in longer and longer times, and one when it is over.
/// </summary>
internal sealed class StuckWatch(LaneSet lanes, TimeProvider time, ILogger logger)
{
    /// <summary>Who waits for longer than this needs somebody.</summary>
    public static readonly TimeSpan Threshold = TimeSpan.FromMinutes(1);

    /// <summary>Between two looks.</summary>
    public static readonly TimeSpan Every = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan s_silenceMin = TimeSpan.FromMinutes(5);
    private static readonly TimeSpan s_silenceMax = TimeSpan.FromHours(1);

    private long _lookedAt = time.GetTimestamp();
    private bool _hasToldOfLeftOver;
    private int _isLooking;
    private long _saidAt;
    private long _said;
    private TimeSpan _silence;

    /// <summary>True while the lanes are being asked.</summary>
    public bool IsLooking => Volatile.Read(ref _isLooking) != 0;

    /// <summary>Called often.</summary>
    public void Tick()
    {
        if (time.GetElapsedTime(_lookedAt) < Every || Interlocked.Exchange(ref _isLooking, 1) != 0)
        {
            return;
        }

        _lookedAt = time.GetTimestamp();
        if (!_hasToldOfLeftOver)
        {
            _hasToldOfLeftOver = true;
            TellOfLeftOver();
        }

        LaneQuery.Ask(
            lanes,
            (_, core) => (Longest: core.Stuck((long)Threshold.TotalMilliseconds, 1, out int total), Total: total),
            answers =>
            {
                Tell(answers.Sum(one => (long)one.Total), answers.SelectMany(one => one.Longest).MaxBy(s => s.AgeMs));
                Volatile.Write(ref _isLooking, 0);
            });
    }

    private void TellOfLeftOver() => LaneQuery.Ask(
        lanes,
        (_, core) => core.Describe(null, held: true)
            .Count(one => one.State is WirePhrases.DamagedState or WirePhrases.HeldState),
        counts =>
        {
            if (counts.Sum() is > 0 and int count)
            {
                NoticeLog.LeftOver(logger, count);
            }
        });

    private void Tell(long count, ActionStatus? longest)
    {
        if (longest is null)
        {
            if (_said > 0)
            {
                NoticeLog.Unstuck(logger);
            }

            _said = 0;
            return;
        }

        TimeSpan since = time.GetElapsedTime(_saidAt);
        if (_said > 0 && since < (count > _said ? Threshold : _silence))
        {
            return;
        }

        _silence = _said == 0 ? s_silenceMin : TimeSpan.FromTicks(Math.Min(2 * _silence.Ticks, s_silenceMax.Ticks));
        (_said, _saidAt) = (count, time.GetTimestamp());
        TimeSpan age = TimeSpan.FromMilliseconds(longest.AgeMs);
        string old = age.TotalHours < 1 ? $"{age.Minutes} min" : $"{(int)age.TotalHours} h {age.Minutes} min";
        NoticeLog.Stuck(
            logger, count, Printable.Of(longest.Action.ToString()), old, OutcomeOf(longest),
            Printable.Of(longest.Note));
    }

    private static string OutcomeOf(ActionStatus action) => action.Outcome switch
    {
        Outcome.Committed => "committed and not confirmed by all",
        Outcome.RolledBack => "rolled back by hand",
        _ when action.Superior is { } superior => $"in doubt: {superior} decides",
        _ => "in doubt: its Server decides",
    };
}
