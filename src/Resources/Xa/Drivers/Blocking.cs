using System.Runtime.CompilerServices;

namespace Ccr.Resources.Xa;

/// <summary>
/// What a synchronous method of ADO.NET's kind has to do: block its caller. The work itself goes on without a
/// synchronization context, so that it never needs the blocked thread.
/// </summary>
internal static class Blocking
{
    /// <summary>After this time the work may be waiting for a thread of the pool.</summary>
    public const int ShortWaitMs = 10;

    public static void Run(Task work) => Run(WithResultAsync(work));

    /// <summary>Takes a semaphore whose holder may need the thread pool.</summary>
    public static void Enter(SemaphoreSlim semaphore)
    {
        if (!semaphore.Wait(ShortWaitMs))
        {
            Run(semaphore.WaitAsync());
        }
    }

    public static T Run<T>(ValueTask<T> work)
    {
        ConfiguredValueTaskAwaitable<T>.ConfiguredValueTaskAwaiter waiting = work.ConfigureAwait(false).GetAwaiter();
        if (!waiting.IsCompleted)
        {
            using ManualResetEventSlim done = new(false, spinCount: 0); // what is waited for needs the processors
            TaskCompletionSource finished = new();
            waiting.UnsafeOnCompleted(() =>
            {
                done.Set();
                finished.SetResult();
            });
            if (!done.Wait(ShortWaitMs))
            {
                finished.Task.Wait(Timeout.Infinite); // the pool replaces a thread quickly only if it waits for a task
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
