using Ccr.Protocol.Messages;

namespace Ccr.CcrManager.Health;

/// <summary>A problem as it was at its worst, and when it was first and last seen.</summary>
internal sealed record PastProblem(HealthProblem Problem, DateTimeOffset First, DateTimeOffset Last);

/// <summary>Remembers the last problems that have ended, for the console.</summary>
internal sealed class ProblemHistory(TimeProvider time)
{
    private const int EndedMax = 20;

    private readonly Lock _lock = new();
    private readonly Dictionary<(string Kind, string Subject), PastProblem> _present = [];
    private readonly Queue<PastProblem> _ended = [];

    /// <summary>The problems that have ended, the latest first.</summary>
    public PastProblem[] Ended
    {
        get
        {
            lock (_lock)
            {
                return [.. _ended.Reverse()];
            }
        }
    }

    /// <param name="problems">The problems that a check has found.</param>
    /// <param name="isChecked">Returns false for a problem that the check may have missed.</param>
    public void Observe(IReadOnlyList<HealthProblem> problems, Func<HealthProblem, bool> isChecked)
    {
        lock (_lock)
        {
            DateTimeOffset now = time.GetUtcNow();
            foreach (HealthProblem one in problems)
            {
                PastProblem? known = _present.GetValueOrDefault((one.Kind, one.Subject));
                bool wasWorse = known?.Problem.Level == HealthLevel.Critical && one.Level != HealthLevel.Critical;
                _present[(one.Kind, one.Subject)] = new(wasWorse ? known!.Problem : one, known?.First ?? now, now);
            }

            foreach ((string, string) key in _present.Keys.Except(problems.Select(one => (one.Kind, one.Subject)))
                .Where(key => isChecked(_present[key].Problem)).ToList())
            {
                _ = _ended.Count == EndedMax && _ended.TryDequeue(out _);
                _ended.Enqueue(_present[key]);
                _present.Remove(key);
            }
        }
    }
}
