using System.Runtime.CompilerServices;

namespace Ccr.ApplicationSimulation.Scheduling;

/// <summary>Stands for the calls that start or block a thread. See <see cref="RewritingContext"/>.</summary>
public static class ThreadRedirects
{
    private static readonly ConditionalWeakTable<Thread, ThreadBody> Threads = [];
    private static readonly ConditionalWeakTable<object, List<object>> Waiters = [];

    [ThreadStatic]
    private static Thread? s_current;

    private static Scheduler Scheduler => Scheduler.Instance;

    [Replaces(typeof(Monitor))]
    public static void Enter(object gate, ref bool isTaken)
    {
        while (!(isTaken = Monitor.TryEnter(gate)))
        {
            Scheduler.WaitUntil(() => !Monitor.IsEntered(gate) && Monitor.TryEnter(gate) && Exit(gate));
        }
    }

    [Replaces(typeof(Lock))]
    public static Lock.Scope EnterScope(this Lock gate)
    {
        while (!gate.TryEnter())
        {
            WaitFor(gate);
        }

        gate.Exit();
        return gate.EnterScope();

        static void WaitFor(Lock gate) => Scheduler.WaitUntil(() =>
        {
            bool isFree = !gate.IsHeldByCurrentThread && gate.TryEnter();
            (isFree ? gate.Exit : (Action?)null)?.Invoke();
            return isFree;
        });
    }

    [Replaces(typeof(Monitor))]
    public static bool Wait(object gate) => Wait(gate, Timeout.Infinite);

    [Replaces(typeof(Monitor))]
    public static bool Wait(object gate, int timeoutMs)
    {
        (List<object> waiters, object self, int depth) = (Waiters.GetOrCreateValue(gate), new(), 0);
        waiters.Add(self);
        while (Monitor.IsEntered(gate) && Exit(gate))
        {
            depth++;
        }

        bool isPulsed = Scheduler.WaitUntil(() => !waiters.Contains(self), timeoutMs);
        waiters.Remove(self);
        for (bool isTaken = false; depth > 0; depth--)
        {
            Enter(gate, ref isTaken);
        }

        return isPulsed;
    }

    [Replaces(typeof(Monitor))]
    public static void Pulse(object gate) => PulseAll(gate);

    [Replaces(typeof(Monitor))]
    public static void PulseAll(object gate) => Waiters.GetOrCreateValue(gate).Clear();

    [Replaces(typeof(SemaphoreSlim))]
    public static void Wait(this SemaphoreSlim semaphore, CancellationToken cancel)
    {
        Scheduler.WaitUntil(() => semaphore.CurrentCount > 0 || cancel.IsCancellationRequested);
        semaphore.Wait(cancel);
    }

    [Replaces(typeof(SemaphoreSlim))]
    public static async Task<bool> WaitAsync(this SemaphoreSlim semaphore, TimeSpan timeout, CancellationToken cancel)
    {
        using CancellationTokenSource late = new(timeout, SimulatedTime.Instance);
        using CancellationTokenRegistration link = cancel.Register(late.Cancel);
        Task waiting = semaphore.WaitAsync(late.Token);
        await waiting.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return waiting.IsCompletedSuccessfully
            || (cancel.IsCancellationRequested ? throw new OperationCanceledException(cancel) : false);
    }

    [Replaces(typeof(SemaphoreSlim))]
    public static Task<bool> WaitAsync(this SemaphoreSlim semaphore, int timeoutMs, CancellationToken cancel) =>
        timeoutMs <= 0
            ? semaphore.WaitAsync(timeoutMs, cancel)
            : WaitAsync(semaphore, TimeSpan.FromMilliseconds(timeoutMs), cancel);

    [Replaces(typeof(ManualResetEventSlim))]
    public static bool Wait(this ManualResetEventSlim signal, int timeoutMs) =>
        Scheduler.WaitUntil(() => signal.IsSet, timeoutMs);

    [Replaces(typeof(WaitHandle))]
    public static bool WaitOne(this WaitHandle signal, int timeoutMs) =>
        Scheduler.WaitUntil(() => signal.WaitOne(0), timeoutMs);

    [Replaces(typeof(Task))]
    public static bool Wait(this Task task, int timeoutMs) =>
        Scheduler.WaitUntil(() => task.IsCompleted, timeoutMs) && task.Wait(0);

    [Replaces(typeof(Task))]
    public static bool Wait(this Task task, TimeSpan timeout) => Wait(task, (int)timeout.TotalMilliseconds);

    [Replaces(typeof(TaskFactory))]
    public static Task StartNew(
        this TaskFactory factory, Action work, CancellationToken cancel, TaskCreationOptions how, TaskScheduler on) =>
        factory.StartNew(work, cancel, how & ~TaskCreationOptions.LongRunning, on);

    [Replaces(typeof(TaskFactory))]
    public static Task<T> StartNew<T>(
        this TaskFactory factory, Func<T> work, CancellationToken cancel, TaskCreationOptions how, TaskScheduler on) =>
        factory.StartNew(work, cancel, how & ~TaskCreationOptions.LongRunning, on);

    [Replaces(typeof(Thread), ".ctor")]
    public static Thread NewThread(ThreadStart run)
    {
        Thread thread = new(run);
        Threads.Add(thread, new(run));
        return thread;
    }

    [Replaces(typeof(Thread))]
    public static void Start(this Thread thread) => Scheduler.Post(Scheduler.Current, 1, () =>
    {
        ThreadBody body = Threads.GetValue(thread, _ => throw new NotSupportedException());
        try
        {
            s_current = thread;
            body.Run();
        }
        finally
        {
            (s_current, body.HasEnded) = (null, true);
        }
    });

    /// <summary>Only the monitor of the thread pool starts this way. The simulated pool has no limit.</summary>
    [Replaces(typeof(Thread))]
    public static void UnsafeStart(this Thread thread) => Threads.Remove(thread);

    [Replaces(typeof(Thread))]
    public static void Join(this Thread thread) =>
        Scheduler.WaitUntil(() => Threads.TryGetValue(thread, out ThreadBody? body) && body.HasEnded);

    [Replaces(typeof(Thread), "get_CurrentThread")]
    public static Thread CurrentThread() => s_current ?? Thread.CurrentThread;

    [Replaces(typeof(ThreadPool), "SetMinThreads")]
    [Replaces(typeof(ThreadPool), "SetMaxThreads")]
    public static bool SetThreads(int workers, int ports) => workers >= 0 && ports >= 0;

    private static bool Exit(object gate)
    {
        Monitor.Exit(gate);
        return true;
    }

    private sealed record ThreadBody(ThreadStart Run)
    {
        public bool HasEnded { get; set; }
    }
}
