namespace Ccr.AtomicActionLog;

/// <summary>
/// How much of the time the disk is needed for forces. It goes by the quickest force of a while: where the processors
/// are busy, most of the others' time is spent waiting for one of them.
/// </summary>
internal sealed class ForcePace
{
    private const int LightShare = 5;
    private static readonly TimeSpan While = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan Quick = TimeSpan.FromMicroseconds(500);

    private TimeSpan _since;
    private TimeSpan _quickest = TimeSpan.MaxValue;
    private int _forces;
    private volatile bool _isLight;

    /// <summary>True when forces were quick in the last while, and took a fifth of it at most.</summary>
    public bool IsLight => _isLight;

    /// <summary>A force is over; one caller at a time.</summary>
    /// <param name="began">When it began, by a clock that is never set.</param>
    /// <param name="ended">When it ended.</param>
    public void Forced(TimeSpan began, TimeSpan ended)
    {
        TimeSpan took = ended - began;
        _forces++;
        _quickest = took < _quickest ? took : _quickest;
        if (ended - _since >= While)
        {
            _isLight = took < While && _quickest <= Quick && _quickest * _forces * LightShare <= ended - _since;
            (_since, _quickest, _forces) = (ended, TimeSpan.MaxValue, 0);
        }
    }
}
