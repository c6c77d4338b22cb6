using System.Globalization;

namespace Ccr.TestSupport;

/// <summary>The CPU time of this process and of all that it has started, read from /proc.</summary>
internal sealed class TreeCpuTime
{
    private const double TicksPerSecond = 100; // USER_HZ

    private readonly Dictionary<string, long> _ownTicks = [];
    private long _treeTicks, _sampledTicks;
    private double _seconds;

    /// <summary>
    /// Returns the seconds so far. A parent's time includes the children that it has reaped, but not those that died
    /// with their PID namespace or after their parent. Those are counted by their last sample, so call this often.
    /// </summary>
    public double Sample()
    {
        lock (_ownTicks)
        {
            (long tree, long sampled) = (TicksOf("/proc/self"), _ownTicks.Values.Sum());
            _seconds += Math.Max(tree - _treeTicks, sampled - _sampledTicks) / TicksPerSecond;
            (_treeTicks, _sampledTicks) = (tree, sampled);
            return _seconds;
        }
    }

    private static IEnumerable<string> ChildrenOf(string thread)
    {
        try
        {
            return File.ReadAllText($"{thread}/children").Split(' ', StringSplitOptions.RemoveEmptyEntries)
                .Select(child => $"/proc/{child}");
        }
        catch (IOException)
        {
            return []; // the thread has ended
        }
    }

    private long TicksOf(string process)
    {
        try
        {
            string stat = File.ReadAllText($"{process}/stat");
            string[] fields = stat[(stat.LastIndexOf(')') + 2)..].Split(' ');
            long[] ticks = Array.ConvertAll(fields[11..15], field => long.Parse(field, CultureInfo.InvariantCulture));
            _ownTicks[$"{process} {fields[19]}"] = ticks[0] + ticks[1]; // utime and stime, by ID and start time
            return ticks.Sum() + Directory.GetDirectories($"{process}/task").SelectMany(ChildrenOf).Sum(TicksOf);
        }
        catch (Exception ended) when (ended is IOException or UnauthorizedAccessException)
        {
            return 0;
        }
    }
}
