namespace Ccr.Artemis;

/// <summary>Wakes one who waits, now or when he comes. Rung twice before that, it wakes him once.</summary>
internal sealed class Bell
{
    private TaskCompletionSource _rung = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Ends when it has rung since it was last silenced.</summary>
    internal Task Rung => Volatile.Read(ref _rung).Task;

    internal void Ring() => Volatile.Read(ref _rung).TrySetResult();

    /// <summary>Before the work that it has called for, so that a later call is not lost.</summary>
    internal void Silence()
    {
        if (Rung.IsCompleted)
        {
            Volatile.Write(ref _rung, new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously));
        }
    }

    /// <summary>Until it rings, or the time is over; it is silent then.</summary>
    internal async Task WaitAsync(TimeSpan patience, TimeProvider time, CancellationToken cancellation)
    {
        await Rung.WaitAsync(patience, time, cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        cancellation.ThrowIfCancellationRequested();
        Silence();
    }
}
