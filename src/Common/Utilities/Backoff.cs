namespace Ccr.Client;

/// <summary>
/// Exponential backoff for a retry loop that never gives up and decides for itself what to retry. Each delay is twice
/// the previous one, up to a maximum. Connection attempts use a Polly pipeline instead (Connecting).
/// </summary>
/// <param name="first">The first delay.</param>
/// <param name="max">The longest delay.</param>
/// <param name="time">The clock.</param>
internal sealed class Backoff(TimeSpan first, TimeSpan max, TimeProvider time)
{
    private TimeSpan? _last;

    /// <summary>Returns the next delay, for a caller that waits by itself.</summary>
    public TimeSpan Next()
    {
        TimeSpan next = _last * 2 ?? first;
        _last = next < max ? next : max;
        return _last.Value;
    }

    /// <summary>Waits for the next delay.</summary>
    public Task WaitAsync(CancellationToken cancellation) => Task.Delay(Next(), time, cancellation);

    /// <summary>Starts again from the first delay.</summary>
    public void Reset() => _last = null;
}
