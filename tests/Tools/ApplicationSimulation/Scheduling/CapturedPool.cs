using System.Collections.Concurrent;
using System.Reflection;

namespace Ccr.ApplicationSimulation.Scheduling;

/// <summary>
/// Takes work out of .NET's thread pool, which no public API allows. The pool is limited to one thread, and that one
/// is blocked for good. Real timers use another queue of the pool, so they never fire.
/// </summary>
internal static class CapturedPool
{
    private const BindingFlags Any = BindingFlags.NonPublic | BindingFlags.Static | BindingFlags.Instance;

    private static readonly object Queue = typeof(ThreadPool).GetField("s_workQueue", Any)!.GetValue(null)!;

    private static readonly ConcurrentQueue<object> Items =
        (ConcurrentQueue<object>)Queue.GetType().GetField("workItems", Any)!.GetValue(Queue)!;

    private static readonly Action<object, Thread> Dispatch =
        Queue.GetType().GetMethod("DispatchWorkItem", Any)!.CreateDelegate<Action<object, Thread>>();

    public static void Capture()
    {
        if (!ThreadPool.SetMinThreads(1, 1) || !ThreadPool.SetMaxThreads(1, 1))
        {
            throw new NotSupportedException("The thread pool cannot be limited to one thread.");
        }

        using SemaphoreSlim isBlocked = new(0);
        ThreadPool.UnsafeQueueUserWorkItem(
            _ =>
            {
                isBlocked.Release();
                new SemaphoreSlim(0).Wait(Timeout.Infinite);
            },
            null);
        isBlocked.Wait(Timeout.Infinite);
    }

    public static Action? Take() =>
        Items.TryDequeue(out object? item) ? () => Dispatch(item, Thread.CurrentThread) : null;
}
