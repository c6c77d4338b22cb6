namespace Ccr.CcrManager.Health;

/// <summary>
/// Runs a request that may hang. After one timeout, callers wait only briefly until a request succeeds. So one silent
/// database or Server delays neither every health report nor the readiness probes of applications.
/// </summary>
internal sealed class Probe<T>(TimeSpan timeout, TimeProvider time)
{
    private readonly Lock _lock = new();
    private Task<T>? _running;
    private volatile bool _isSilent;

    /// <exception cref="TimeoutException">There is no response in time.</exception>
    public Task<T> AskAsync(Func<CancellationToken, Task<T>> ask, CancellationToken cancellation)
    {
        lock (_lock)
        {
            bool isSilent = _isSilent;
            _running = _running is { IsCompleted: false } ? _running : RunAsync(ask);
            _ = _running.ContinueWith(static done => done.Exception, TaskScheduler.Default); // observes a late failure
            return isSilent
                ? _running.WaitAsync(TimeSpan.FromMilliseconds(250), time, cancellation)
                : _running.WaitAsync(cancellation);
        }
    }

    private async Task<T> RunAsync(Func<CancellationToken, Task<T>> ask)
    {
        long since = time.GetTimestamp();
        using CancellationTokenSource deadline = new(timeout, time);
        try
        {
            T answer = await ask(deadline.Token).WaitAsync(deadline.Token).ConfigureAwait(false);
            _isSilent = false;
            return answer;
        }
        catch (Exception e) when (deadline.IsCancellationRequested)
        {
            _isSilent = true;
            throw new TimeoutException($"There was no answer within {timeout.TotalSeconds} s.", e);
        }
        catch
        {
            _isSilent = time.GetElapsedTime(since) > timeout / 2; // a slow failure is the driver's own timeout
            throw;
        }
    }
}
