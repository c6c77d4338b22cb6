namespace Ccr.TestRunner;

/// <summary>Decides which job starts next. It does no I/O.</summary>
/// <param name="jobs">All jobs.</param>
/// <param name="cores">The cores of the machine.</param>
/// <param name="most">The most jobs at once.</param>
internal sealed class Scheduler(IEnumerable<Job> jobs, int cores, int most)
{
    // The longest start first, so that the short ones fill the gaps at the end.
    private readonly List<Job> _waiting = [.. jobs.OrderByDescending(job => job.Seconds)];
    private readonly List<Job> _running = [];

    public bool IsDone => _waiting.Count + _running.Count == 0;

    /// <summary>
    /// Returns a job that may start now. The reserved cores never exceed those of the machine. The table can be wrong,
    /// and the machine can have other work. So more jobs than cores run only while a core is seen to be idle.
    /// </summary>
    public Job? Take(double idleCores)
    {
        double free = cores - _running.Sum(Reserved);
        Job? next = _running.Count >= most ? null : _waiting
            .OrderBy(job => job.Cores is Cost.AllCores) // they would leave cores idle while others wait
            .FirstOrDefault(job => Reserved(job) <= free + 1e-6
                && (_running.Count < cores || idleCores >= Reserved(job) / 2));
        if (next is not null)
        {
            _waiting.Remove(next);
            _running.Add(next);
        }

        return next;
    }

    public void Finish(Job job) => _running.Remove(job);

    private double Reserved(Job job) => Math.Min(job.Cores, cores);
}
