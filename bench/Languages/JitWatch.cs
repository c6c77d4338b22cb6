using System.Globalization;

namespace Ccr.Bench.Languages;

/// <summary>Reads from /proc how long the background JIT compilers of other .NET processes have worked.</summary>
internal sealed class JitWatch(params int[] processes)
{
    private const double TicksOfSecond = 100;

    private readonly Dictionary<string, double> _ticks = [];

    /// <summary>The time since the last call. Call it more often than every 4 s, when an idle compiler ends.</summary>
    internal double TakeSeconds()
    {
        double before = _ticks.Values.Sum();
        foreach (string thread in processes.SelectMany(id => Directory.GetDirectories($"/proc/{id}/task")))
        {
            if (StatOf(thread).Split(") ") is [var name, var fields]
                && name.Contains(".NET Tiered", StringComparison.Ordinal))
            {
                // The fields utime and stime.
                _ticks[thread] = fields.Split(' ')[11..13].Sum(one => double.Parse(one, CultureInfo.InvariantCulture));
            }
        }

        return (_ticks.Values.Sum() - before) / TicksOfSecond;
    }

    private static string StatOf(string thread)
    {
        try
        {
            return File.ReadAllText($"{thread}/stat");
        }
        catch (IOException)
        {
            return ""; // The thread has ended.
        }
    }
}
