namespace Ccr.Resources.Xa;

/// <summary>The process's timer for deadlocks of pools and of locks. It runs while a transaction is open.</summary>
internal static class WaitMonitor
{
    /// <summary>
    /// Ticks fall on multiples of this interval in UTC, so that replicas read at the same time. InnoDB refreshes its
    /// list of transactions only if nobody has read it for 100 ms.
    /// </summary>
    private const int TickMs = 250;

    private static readonly DeadlockDetector Detector = new();
    private static Task s_detecting = Task.CompletedTask;
    private static bool s_isRunning;

    /// <summary>The caller holds <see cref="OpenTransaction.Lock"/>.</summary>
    public static void Start()
    {
        if (!s_isRunning)
        {
            s_isRunning = true;
            ThreadPool.UnsafeQueueUserWorkItem(static state => _ = RunAsync(), null); // without the caller's context
        }
    }

    private static async Task RunAsync()
    {
        while (true)
        {
            int delayMs = TickMs - (int)(DateTimeOffset.UtcNow.ToUnixTimeMilliseconds() % TickMs);
            await Task.Delay(delayMs < TickMs / 5 ? delayMs + TickMs : delayMs).ConfigureAwait(false);
            lock (OpenTransaction.Lock)
            {
                if (OpenTransaction.All.Count == 0 && s_detecting.IsCompleted && Detector.IsIdle)
                {
                    s_isRunning = false;
                    return;
                }

                foreach (PoolTicket ticket in OpenTransaction.All.SelectMany(transaction => transaction.Tickets))
                {
                    if (ticket.IsWaiting)
                    {
                        ticket.Pool.Admit(); // a limit may have expired
                        PoolDeadlock.Resolve(ticket);
                    }
                }
            }

            if (s_detecting.IsCompleted)
            {
                s_detecting = Detector.RunAsync();
            }
        }
    }
}
