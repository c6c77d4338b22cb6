namespace Ccr.Client;

/// <summary>
/// An event for one asynchronous waiter. Setting it twice before the waiter resets it wakes the
/// waiter once.
/// </summary>
internal sealed class AsyncSignal
{
    private TaskCompletionSource _signaled = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Completes when the signal has been set since the last reset.</summary>
    internal Task Signaled => Volatile.Read(ref _signaled).Task;

    internal void Set() => Volatile.Read(ref _signaled).TrySetResult();

    /// <summary>Call it before doing the requested work, so that a later request is not lost.</summary>
    internal void Reset()
    {
        if (Signaled.IsCompleted)
        {
            Volatile.Write(ref _signaled, new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously));
        }
    }

    /// <summary>Waits for the signal or the timeout, and then resets the signal.</summary>
    internal async Task WaitAsync(TimeSpan timeout, TimeProvider time, CancellationToken cancellation)
    {
        await Signaled.WaitAsync(timeout, time, cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        cancellation.ThrowIfCancellationRequested();
        Reset();
    }
}
