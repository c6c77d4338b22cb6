using System.Diagnostics;
using System.Globalization;
using Xunit.v3;

namespace Ccr.TestSupport;

/// <summary>
/// Writes a line for each test to the file that CCR_TEST_COSTS names: its class, its method, its seconds and its CPU
/// seconds. The CPU time includes the programs and servers that the test uses. A fixture counts for its first test.
/// </summary>
public sealed class CostRecorder : INotifyTestMethodLifecycle
{
    /// <summary>A sample reads many files. So a shorter test leaves its CPU time to the next one.</summary>
    private static readonly TimeSpan ShortestSampled = TimeSpan.FromMilliseconds(20);

    private static readonly TimeSpan SamplingInterval = TimeSpan.FromSeconds(1);

    private readonly string? _file = Environment.GetEnvironmentVariable("CCR_TEST_COSTS");
    private readonly Stopwatch _watch = Stopwatch.StartNew();
    private readonly TreeCpuTime _cpu = new();
    private double _cpuSeconds;

    /// <summary>xunit creates one for the whole run.</summary>
    public CostRecorder()
    {
        if (_file is not null)
        {
            Environment.SetEnvironmentVariable("CCR_TEST_COSTS", null); // some tests run tests
            _cpuSeconds = _cpu.Sample();
            _ = SampleAsync();
        }
    }

    /// <inheritdoc/>
    public void OnTestMethodStarting(IXunitTestMethod testMethod)
    {
    }

    /// <inheritdoc/>
    public void OnTestMethodFinished(IXunitTestMethod testMethod)
    {
        if (_file is null)
        {
            return;
        }

        (TimeSpan elapsed, double before) = (_watch.Elapsed, _cpuSeconds);
        _cpuSeconds = elapsed < ShortestSampled ? before : _cpu.Sample();
        File.AppendAllText(_file, string.Create(
            CultureInfo.InvariantCulture,
            $"{testMethod.TestClass.TestClassName}\t{testMethod.MethodName}\t{elapsed.TotalSeconds:0.000}\t"
            + $"{_cpuSeconds - before:0.00}\n"));
        _watch.Restart();
    }

    /// <summary>Runs until the process ends.</summary>
    private async Task SampleAsync()
    {
        using PeriodicTimer timer = new(SamplingInterval);
        while (await timer.WaitForNextTickAsync().ConfigureAwait(false))
        {
            _cpu.Sample();
        }
    }
}
