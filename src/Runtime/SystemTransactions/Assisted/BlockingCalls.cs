using System.Runtime.ExceptionServices;
using Ccr.Resources.Xa;

namespace Ccr.SystemTransactions;

/// <summary>
/// Makes blocking calls side by side. The caller makes each one that no thread of the pool has begun, so it never waits
/// for a pool that is used up. Where many callers keep the processors busy anyway, no thread is asked.
/// </summary>
internal static class BlockingCalls
{
    private static int s_callers;

    /// <summary>Returns when all are over; throws what the first has thrown that did.</summary>
    public static void Run(IReadOnlyList<Action> actions)
    {
        Call[] calls = [.. actions.Select(action => new Call(action))];
        if (Interlocked.Increment(ref s_callers) <= Environment.ProcessorCount)
        {
            Array.ForEach(calls[1..], call => ThreadPool.QueueUserWorkItem(static one => one.TryRun(), call, false));
        }

        Array.ForEach(calls, call => call.TryRun());
        Array.ForEach(calls, call => call.Join());
        Interlocked.Decrement(ref s_callers);
        Array.ForEach(calls, call => call.Thrown?.Throw());
    }

    private sealed class Call(Action action)
    {
        private readonly TaskCompletionSource<bool> _over = new();
        private int _isTaken;

        public ExceptionDispatchInfo? Thrown { get; private set; }

        public void TryRun()
        {
            if (Interlocked.Exchange(ref _isTaken, 1) != 0)
            {
                return;
            }

            try
            {
                using BlockedThreads.Region blocked = BlockedThreads.Enter();
                action();
            }
            catch (Exception e)
            {
                Thrown = ExceptionDispatchInfo.Capture(e);
            }

            _over.SetResult(true);
        }

        public void Join() => Blocking.Run(new ValueTask<bool>(_over.Task));
    }
}
