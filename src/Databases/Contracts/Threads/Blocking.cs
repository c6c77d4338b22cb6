using System.Runtime.CompilerServices;

namespace Ccr.Resources.Xa;

/// <summary>
/// Blocks the caller of a synchronous method until asynchronous work has ended. The work runs without a
/// synchronization context, and <see cref="BlockedThreads"/> makes sure that the thread pool can run it.
/// </summary>
internal static class Blocking
{
    /// <summary>A wait for a task lets the pool run the work that this thread has queued locally.</summary>
    private const int TaskWaitMs = 50;

    public static void Run(Task work) => Run(WithResultAsync(work));

    /// <summary>Takes a semaphore whose holder may need the thread pool.</summary>
    public static void Enter(SemaphoreSlim semaphore)
    {
        if (!semaphore.Wait(0))
        {
            Run(semaphore.WaitAsync());
        }
    }

    public static T Run<T>(ValueTask<T> work)
    {
        ConfiguredValueTaskAwaitable<T>.ConfiguredValueTaskAwaiter waiting = work.ConfigureAwait(false).GetAwaiter();
        if (!waiting.IsCompleted)
        {
            using BlockedThreads.Region region = BlockedThreads.Enter(needsPool: true);
            ManualResetEventSlim done = new(false, spinCount: 0); // the work needs the processors
            TaskCompletionSource finished = new();
            waiting.UnsafeOnCompleted(() =>
            {
                finished.SetResult();
                done.Set();
            });
            if (ThreadLimits.AreFixed || !done.Wait(TaskWaitMs))
            {
                while (!finished.Task.Wait(ThreadLimits.AreFixed ? TaskWaitMs : Timeout.Infinite))
                {
                    // The pool reads fixed limits again only when a wait for a task begins.
                }
            }
        }

        return waiting.GetResult();
    }

    private static async ValueTask<bool> WithResultAsync(Task work)
    {
        await work.ConfigureAwait(false);
        return true;
    }
}
