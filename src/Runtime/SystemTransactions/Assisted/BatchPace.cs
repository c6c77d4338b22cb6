namespace Ccr.SystemTransactions;

/// <summary>
/// Decides how many callers the next round of a batcher waits for, and for how long. A round costs the same CPU time
/// for one caller as for many, so waiting pays when the CPUs are busy. Busy CPUs show as rounds that take longer than
/// the fastest round. A slow disk or a distant database slows all rounds alike, and causes no wait.
/// </summary>
internal sealed class BatchPace
{
    private const int DelayFactor = 3;
    private const int MeanWindowRounds = 8;
    private const int MinimumWindowRounds = 256;
    private static readonly TimeSpan WaitMax = TimeSpan.FromMilliseconds(20); // the database may be out of reach

    private TimeSpan _mean;
    private TimeSpan _minimum = TimeSpan.MaxValue;
    private TimeSpan _previousMinimum = TimeSpan.MaxValue;
    private int _rounds;

    /// <summary>The number of callers that the last round served or left waiting.</summary>
    public int Company { get; private set; }

    /// <summary>
    /// The number of waiting callers at which the next round starts. The remaining callers keep the CPUs busy
    /// meanwhile.
    /// </summary>
    public int Enough => Company * 3 / 4;

    /// <summary>The longest delay between the end of the last round and the start of the next.</summary>
    public TimeSpan Wait => _rounds == 0
        ? TimeSpan.Zero
        : Min((_mean - Min(_minimum, _previousMinimum)) * DelayFactor, WaitMax);

    /// <summary>Records a finished round.</summary>
    public void Took(TimeSpan time, int batchSize)
    {
        Company = batchSize;
        time = Min(time, WaitMax);
        _mean = _rounds == 0 ? time : _mean + ((time - _mean) / MeanWindowRounds);
        if (_rounds == MinimumWindowRounds)
        {
            (_previousMinimum, _minimum, _rounds) = (_minimum, time, 0);
        }

        _minimum = Min(_minimum, time);
        _rounds++;
    }

    private static TimeSpan Min(TimeSpan one, TimeSpan other) => one < other ? one : other;
}
