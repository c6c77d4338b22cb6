using Ccr.CcrManager.Lanes;

namespace Ccr.CcrManager.Operator;

/// <summary>Runs a query on each lane's own thread, and continues when all lanes have returned their results.</summary>
internal static class LaneQuery
{
    public static Task<TAnswer[]> AskAsync<TAnswer>(LaneSet lanes, Func<LaneHost, ILaneCore, TAnswer> ask)
    {
        TaskCompletionSource<TAnswer[]> answered = new();
        Ask(lanes, ask, answered.SetResult);
        return answered.Task;
    }

    public static void Ask<TAnswer>(LaneSet lanes, Func<LaneHost, ILaneCore, TAnswer> ask, Action<TAnswer[]> answered)
    {
        TAnswer[] answers = new TAnswer[lanes.Count];
        int outstanding = lanes.Count;
        for (int i = 0; i < lanes.Count; i++)
        {
            int lane = i;
            lanes[lane].Enqueue(new LaneJob(core =>
            {
                answers[lane] = ask(lanes[lane], core);
                if (Interlocked.Decrement(ref outstanding) == 0)
                {
                    ThreadPool.UnsafeQueueUserWorkItem(_ => answered(answers), null);
                }
            }));
        }

        lanes.Kick();
    }
}
