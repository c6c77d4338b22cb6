namespace Ccr.Resources.Xa;

/// <content>Names the declaration that saves the wait, once the wait takes most of the time of commits.</content>
internal sealed partial class StandbyWatch
{
    private const int CountedMin = 5, CountedMax = 100;

    /// <summary>Shorter waits are the ordinary price of a nearby standby.</summary>
    private static readonly TimeSpan WaitedMin = TimeSpan.FromSeconds(1);

    private (int Count, TimeSpan Writing, TimeSpan Waiting) _counted;
    private bool _isAdvised;
    private string? _advice;

    /// <summary>Returns the advice once.</summary>
    public string? TakeAdvice() => Volatile.Read(ref _advice) is null ? null : Interlocked.Exchange(ref _advice, null);

    private void Count(TimeSpan writing, TimeSpan waiting)
    {
        lock (_lock)
        {
            _counted = _counted.Count < CountedMax ? _counted : default;
            _counted = (_counted.Count + 1, _counted.Writing + writing, _counted.Waiting + waiting);
            if (!_isAdvised && _counted.Count >= CountedMin && _counted.Waiting >= WaitedMin
                && _counted.Waiting > 4 * _counted.Writing)
            {
                (_isAdvised, string name) = (true, _standbys.Slowest);
                _advice = $"Commits in {database} spend most of their time waiting for the standby {name}: "
                    + $"{(int)(_counted.Waiting / _counted.Count).TotalMilliseconds} ms each. The wait keeps "
                    + "transactions whole when that standby is promoted. If it never is, "
                    + $"{RiskList.HowToAcceptStandby(name)}.";
            }
        }
    }
}
