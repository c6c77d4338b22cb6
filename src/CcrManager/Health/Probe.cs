namespace Ccr.CcrManager.Health;

/// <summary>
/// Asks something that may hang. After one timeout, callers get that result at once until it answers again. So one
/// silent database or Server does not delay every health report, and with it the readiness probes of applications.
/// </summary>
internal sealed class Probe<T>(TimeSpan timeout, TimeProvider time)
{
    private readonly Lock _lock = new();
    private Task<T>? _running;
    private volatile bool _isSilent;

    /// <exception cref="TimeoutException">It does not answer in time.</exception>
    public Task<T> AskAsync(Func<CancellationToken, Task<T>> ask, CancellationToken cancellation)
    {
        lock (_lock)
        {
            bool isSilent = _isSilent;
            _running = _running is { IsCompleted: false } ? _running : RunAsync(ask);
            _ = _running.ContinueWith(static done => done.Exception, TaskScheduler.Default); // nobody may await it
            return isSilent
                ? _running.WaitAsync(TimeSpan.FromMilliseconds(250), time, cancellation)
                : _running.WaitAsync(cancellation);
        }
    }

    private async Task<T> RunAsync(Func<CancellationToken, Task<T>> ask)
    {
        long since = time.GetTimestamp();
        using CancellationTokenSource late = new(timeout, time);
        try
        {
            T answer = await ask(late.Token).WaitAsync(late.Token).ConfigureAwait(false);
            _isSilent = false;
            return answer;
        }
        catch (Exception e) when (late.IsCancellationRequested)
        {
            _isSilent = true;
            throw new TimeoutException($"There was no answer within {timeout.TotalSeconds} s.", e);
        }
        catch
        {
            _isSilent = time.GetElapsedTime(since) > timeout / 2; // a driver's own timeout
            throw;
        }
    }
}
