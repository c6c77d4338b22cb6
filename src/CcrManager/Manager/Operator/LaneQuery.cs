using Ccr.CcrManager.Lanes;

namespace Ccr.CcrManager.Operator;

/// <summary>Runs a query on each lane's own thread, and continues when all lanes have returned their results.</summary>
internal static class LaneQuery
{
    public static Task<TResult[]> AskAsync<TResult>(LaneSet lanes, Func<LaneHost, ILaneCore, TResult> query)
    {
        TaskCompletionSource<TResult[]> completed = new();
        Ask(lanes, query, completed.SetResult);
        return completed.Task;
    }

    public static void Ask<TResult>(
        LaneSet lanes, Func<LaneHost, ILaneCore, TResult> query, Action<TResult[]> completed)
    {
        if (!lanes.Recovered.IsCompleted)
        {
            // Until then a lane looks empty, whatever the log holds.
            lanes.Recovered.ConfigureAwait(false).GetAwaiter().OnCompleted(() => Ask(lanes, query, completed));
            return;
        }

        TResult[] results = new TResult[lanes.Count];
        int outstanding = lanes.Count;
        for (int i = 0; i < lanes.Count; i++)
        {
            int lane = i;
            lanes[lane].Enqueue(new LaneJob(core =>
            {
                results[lane] = query(lanes[lane], core);
                if (Interlocked.Decrement(ref outstanding) == 0)
                {
                    ThreadPool.UnsafeQueueUserWorkItem(_ => completed(results), null);
                }
            }));
        }

        lanes.Kick();
    }
}
