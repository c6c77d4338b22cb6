using Ccr.Client;

namespace Ccr;

/// <summary>
/// Limits the duration of a stop that has nothing to finish. Such a stop only confirms that nothing is left, releases
/// its slot and closes connections. An unresponsive server can block each of these steps. Skipping them is as safe as a
/// kill, because the next owner of the slot scans the databases.
/// </summary>
internal static class IdleStop
{
    /// <summary>
    /// The timeout cancels the waits. After the grace time, the caller returns, and the stop continues in the
    /// background.
    /// </summary>
    private const int TimeoutMs = 3_000, GraceMs = 1_250;
    private const int PollMs = 250;

    /// <param name="stop">Runs the steps of the stop. Its token ends their waits.</param>
    /// <param name="hasWork">True while a transaction, a branch or a message of this process is unfinished.</param>
    /// <param name="time">The clock.</param>
    /// <param name="forceStop">The caller's token, which ends the waits early.</param>
    public static async Task RunAsync(
        Func<CancellationToken, Task> stop, Func<Task<bool>> hasWork, TimeProvider time, CancellationToken forceStop)
    {
        Deadline deadline = new(Timeout.InfiniteTimeSpan, time, forceStop);
        Task stopping = Task.Run(() => stop(deadline.Token), CancellationToken.None);
        for (int waitMs = TimeoutMs; !await EndsInAsync(waitMs).ConfigureAwait(false); waitMs = PollMs)
        {
            // A manager that is being closed may never respond.
            Task<bool> workCheck = hasWork();
            if (await Task.WhenAny(workCheck, stopping).ConfigureAwait(false) == workCheck
                && !await workCheck.ConfigureAwait(false))
            {
                _ = deadline.CancelAsync(); // a driver's callback can block
                if (!await EndsInAsync(GraceMs).ConfigureAwait(false))
                {
                    _ = EndAsync();
                    return;
                }
            }
        }

        deadline.Dispose();
        await stopping.ConfigureAwait(false);

        async Task EndAsync()
        {
            await stopping.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            deadline.Dispose();
        }

        async Task<bool> EndsInAsync(int milliseconds)
        {
            await stopping.WaitAsync(TimeSpan.FromMilliseconds(milliseconds), time, CancellationToken.None)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            return stopping.IsCompleted;
        }
    }
}
