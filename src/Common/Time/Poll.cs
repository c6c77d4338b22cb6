namespace Ccr.Common.Time;

/// <summary>
/// Waits for a condition that nothing signals. The first check is made at once, and a pause follows each check that
/// fails. An exception of the check ends the wait. Only the pauses observe the token.
/// </summary>
internal static class Poll
{
    /// <summary>Waits without a limit.</summary>
    public static Task UntilAsync(
        Func<bool> isDone, TimeSpan pause, TimeProvider time, CancellationToken cancellationToken) =>
        UntilAsync(isDone, TimeSpan.MaxValue, pause, time, cancellationToken);

    /// <summary>Waits without a limit.</summary>
    public static Task UntilAsync(
        Func<ValueTask<bool>> isDone, TimeSpan pause, TimeProvider time, CancellationToken cancellationToken) =>
        UntilAsync(isDone, TimeSpan.MaxValue, pause, time, cancellationToken);

    /// <summary>Returns false if a check fails when <paramref name="limit"/> has passed.</summary>
    public static Task<bool> UntilAsync(
        Func<bool> isDone, TimeSpan limit, TimeSpan pause, TimeProvider time, CancellationToken cancellationToken) =>
        UntilAsync(() => ValueTask.FromResult(isDone()), limit, pause, time, cancellationToken);

    /// <summary>Returns false if a check fails when <paramref name="limit"/> has passed.</summary>
    public static async Task<bool> UntilAsync(
        Func<ValueTask<bool>> isDone, TimeSpan limit, TimeSpan pause, TimeProvider time,
        CancellationToken cancellationToken)
    {
        long began = time.GetTimestamp();
        while (!await isDone().ConfigureAwait(false))
        {
            if (time.GetElapsedTime(began) >= limit)
            {
                return false;
            }

            await Task.Delay(pause, time, cancellationToken).ConfigureAwait(false);
        }

        return true;
    }

    /// <summary>Repeats an attempt until it returns.</summary>
    /// <param name="attempt">The attempt.</param>
    /// <param name="retries">Gets each exception, and returns false for one that is to be thrown.</param>
    /// <param name="pause">The pause after a failed attempt.</param>
    /// <param name="time">The clock.</param>
    /// <param name="cancellationToken">Ends a pause.</param>
    public static async Task<T> RetryAsync<T>(
        Func<Task<T>> attempt, Func<Exception, bool> retries, TimeSpan pause, TimeProvider time,
        CancellationToken cancellationToken)
    {
        T result = default!;
        await UntilAsync(TryAsync, pause, time, cancellationToken).ConfigureAwait(false);
        return result;

        async ValueTask<bool> TryAsync()
        {
            try
            {
                result = await attempt().ConfigureAwait(false);
                return true;
            }
            catch (Exception e)
            {
                if (!retries(e))
                {
                    throw;
                }

                return false;
            }
        }
    }
}
