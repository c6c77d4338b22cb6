using System.Diagnostics;

namespace Ccr.Bench.Db;

/// <summary>The steps of a transaction over two databases, in their order.</summary>
internal enum Step
{
    Update,
    Prepare,
    Decision,
    Commit,
}

/// <summary>Takes the time of each step of one Client's transactions.</summary>
internal sealed class StepClock
{
    private readonly long[] _ends = new long[Enum.GetValues<Step>().Length];
    private readonly List<double>[] _tookUs = [.. Enum.GetValues<Step>().Select(_ => new List<double>())];

    /// <summary>A step has ended now; of branches that work side by side, the last one counts.</summary>
    internal void End(Step step) => _ends[(int)step] = Stopwatch.GetTimestamp();

    /// <summary>Runs one transaction, which says when its steps end; the last ends with it.</summary>
    internal async Task TimeAsync(Func<StepClock, int, Task> transaction, int row)
    {
        long since = Stopwatch.GetTimestamp();
        await transaction(this, row);
        End(Step.Commit);
        for (int step = 0; step < _ends.Length; step++)
        {
            _tookUs[step].Add(Stopwatch.GetElapsedTime(since, _ends[step]).TotalMicroseconds);
            since = _ends[step];
        }
    }

    internal double MedianUs(Step step) => Math.Round(LoadResult.Middle(_tookUs[(int)step]));
}
