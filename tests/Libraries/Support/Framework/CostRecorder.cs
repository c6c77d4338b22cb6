using System.Diagnostics;
using System.Globalization;
using Xunit.Abstractions;
using Xunit.Sdk;

namespace Ccr.TestSupport;

/// <summary>
/// Writes a line for each test to the file that CCR_TEST_COSTS names: its class, its method, its seconds and its CPU
/// seconds. The CPU time includes the programs and servers that the test uses. A fixture counts for its first test.
/// </summary>
internal sealed class CostRecorder(IMessageSink inner) : LongLivedMarshalByRefObject, IMessageSink
{
    private const double TicksPerSecond = 100; // USER_HZ

    private readonly string? _file = Environment.GetEnvironmentVariable("CCR_TEST_COSTS");
    private readonly Stopwatch _watch = Stopwatch.StartNew();
    private long _ticks;

    /// <inheritdoc/>
    public bool OnMessage(IMessageSinkMessage message)
    {
        if (_file is not null && message is ITestAssemblyStarting)
        {
            Environment.SetEnvironmentVariable("CCR_TEST_COSTS", null); // some tests run tests
            _ticks = TicksOf("/proc/self");
        }
        else if (_file is not null && message is ITestMethodFinished test)
        {
            long ticks = Math.Max(_ticks, TicksOf("/proc/self"));
            (double seconds, double cpu) = (_watch.Elapsed.TotalSeconds, (ticks - _ticks) / TicksPerSecond);
            File.AppendAllText(_file, string.Create(
                CultureInfo.InvariantCulture,
                $"{test.TestClass.Class.Name}\t{test.TestMethod.Method.Name}\t{seconds:0.000}\t{cpu:0.00}\n"));
            _watch.Restart();
            _ticks = ticks;
        }

        return inner.OnMessage(message);
    }

    /// <summary>The CPU time of a process, of the children that it has reaped, and of those that still run.</summary>
    private static long TicksOf(string process)
    {
        try
        {
            string stat = File.ReadAllText($"{process}/stat");
            long own = stat[(stat.LastIndexOf(')') + 2)..].Split(' ')[11..15] // utime, stime, cutime, cstime
                .Sum(field => long.Parse(field, CultureInfo.InvariantCulture));
            return own + Directory.GetDirectories($"{process}/task").SelectMany(ChildrenOf).Sum(TicksOf);
        }
        catch (Exception ended) when (ended is IOException or UnauthorizedAccessException)
        {
            return 0;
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
}
