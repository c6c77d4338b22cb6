namespace Ccr.Resources.Xa;

/// <summary>
/// Replaces thread pool threads while Ccr blocks them (ADR 0028). A blocked thread is replaced at once. If the pool
/// still stalls while a call waits for it, a monitor thread adds more: the application's own code can block threads
/// too, for example on the locks of the transaction that is committing.
/// </summary>
internal static class BlockedThreads
{
    /// <summary>
    /// The most blocked threads that are replaced at once. Above this number only a stall adds threads, because
    /// Parallel.For would take every free thread.
    /// </summary>
    private const int ReplacedMax = 256;
    private const int ThreadsMax = 4_000;
    private const int TickMs = 10;
    private const int QuietTicks = 100;

    private static readonly Lock Lock = new();
    private static readonly ThreadLimits Limits = new();

    /// <summary>The monitor sleeps between two heartbeats of an idle process.</summary>
    private static readonly ManualResetEventSlim HasWaiters = new(false, spinCount: 0);

    [ThreadStatic]
    private static bool s_isCounted;

    private static int s_blocked;
    private static int s_waiting;
    private static int s_required;
    private static bool s_isMonitored;

    /// <summary>Marks the current thread as blocked until the result is disposed of. Calls may be nested.</summary>
    /// <param name="needsPool">True if the thread waits for work that runs in the pool.</param>
    public static Region Enter(bool needsPool = false)
    {
        bool counts = !s_isCounted && Thread.CurrentThread.IsThreadPoolThread;
        Change(counts ? 1 : 0, needsPool ? 1 : 0);
        return new Region(counts, needsPool);
    }

    private static void Change(int blocked, int waiting)
    {
        if (blocked == 0 && waiting == 0)
        {
            return;
        }

        s_isCounted ^= blocked != 0;
        lock (Lock)
        {
            s_blocked += blocked;
            s_waiting += waiting;
            Require(s_waiting == 0 ? 0 : s_required);
            if (waiting > 0)
            {
                HasWaiters.Set();
            }

            if (waiting > 0 && !s_isMonitored)
            {
                new Thread(Monitor) { IsBackground = true, Name = "Ccr pool monitor" }.UnsafeStart();
                s_isMonitored = true;
            }
        }
    }

    private static void Require(int threads)
    {
        s_required = threads;
        Limits.Apply(Math.Min(s_blocked, ReplacedMax), threads);
    }

    private static void Monitor()
    {
        for (int sinceStall = 0; ; sinceStall++)
        {
            HasWaiters.Wait(Timeout.Infinite);
            PoolSample before = PoolSample.Take();
            Thread.Sleep(TickMs);
            PoolSample now = PoolSample.Take();
            lock (Lock)
            {
                if (s_waiting == 0)
                {
                    HasWaiters.Reset();
                }
                else if (now.IsStalledSince(before))
                {
                    int busy = Math.Max(s_blocked, BusyThreads());
                    Require(Math.Min(busy + (int)Math.Min(now.Queued + 1, 1 + (busy / 2)), ThreadsMax));
                    sinceStall = 0;
                }
                else if (sinceStall == QuietTicks)
                {
                    Require(0);
                }
            }
        }
    }

    private static int BusyThreads()
    {
        ThreadPool.GetMaxThreads(out int max, out _);
        ThreadPool.GetAvailableThreads(out int available, out _);
        return max - available;
    }

    /// <summary>The time for which a thread is blocked.</summary>
    public readonly ref struct Region(bool counts, bool needsPool)
    {
        public void Dispose() => Change(counts ? -1 : 0, needsPool ? -1 : 0);
    }

    private readonly record struct PoolSample(long Completed, long Queued, TimeSpan Cpu)
    {
        public static PoolSample Take() =>
            new(ThreadPool.CompletedWorkItemCount, ThreadPool.PendingWorkItemCount, Environment.CpuUsage.TotalTime);

        /// <summary>More threads do not help a pool whose threads are computing.</summary>
        public bool IsStalledSince(PoolSample before) => Queued > 0 && before.Queued > 0
            && Completed == before.Completed
            && (Cpu - before.Cpu).TotalMilliseconds < TickMs * Environment.ProcessorCount / 2.0;
    }
}
