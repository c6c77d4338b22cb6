using System.Diagnostics;
using System.Globalization;

namespace Ccr.TestRunner;

/// <summary>Measures how many cores were idle since the last measurement.</summary>
internal sealed class IdleMeter
{
    /// <summary>Long enough to see the effect of a process that has just started.</summary>
    public static readonly TimeSpan Interval = TimeSpan.FromSeconds(1.5);

    private readonly Stopwatch _watch = Stopwatch.StartNew();
    private double _idleSeconds = IdleSeconds();

    /// <summary>Returns 0 if the last measurement is too recent.</summary>
    public double Measure()
    {
        if (_watch.Elapsed < Interval)
        {
            return 0;
        }

        (double before, double seconds) = (_idleSeconds, _watch.Elapsed.TotalSeconds);
        _idleSeconds = IdleSeconds();
        _watch.Restart();
        return (_idleSeconds - before) / seconds;
    }

    /// <summary>The sum over all cores. Without /proc, no core ever counts as idle.</summary>
    private static double IdleSeconds() => File.Exists("/proc/uptime")
        ? double.Parse(File.ReadAllText("/proc/uptime").Split(' ')[1], CultureInfo.InvariantCulture)
        : 0;
}
