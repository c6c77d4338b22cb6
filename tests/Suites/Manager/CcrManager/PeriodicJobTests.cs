using Ccr.Client;
using Ccr.Common.Utilities;
using Microsoft.Extensions.Logging.Testing;
using Microsoft.Extensions.Time.Testing;

namespace Ccr.CcrManager.Tests;

/// <summary>Background work and timeouts follow the clock that they are given.</summary>
public sealed class PeriodicJobTests
{
    private static readonly TimeSpan Day = TimeSpan.FromDays(1);

    private readonly FakeTimeProvider _time = new();

    [Fact]
    public async Task A_job_goes_on_after_an_error_and_logs_it_once()
    {
        FakeLogger log = new();
        using CancellationTokenSource stop = new();
        int runs = 0;
        Task running = new PeriodicJob("the test", Day, _time, log).RunAsync(
            _ => throw new IOException($"Failure {Math.Min(Interlocked.Increment(ref runs), 1)}."), stop.Token);

        await Until.TrueAsync(
            () =>
            {
                _time.Advance(Day);
                return Volatile.Read(ref runs) >= 3;
            },
            "it has run three times");
        await stop.CancelAsync();
        await running;

        Assert.EndsWith("the test. Failure 1.", Assert.Single(log.Collector.GetSnapshot()).Message);
    }

    [Fact]
    public async Task A_job_that_is_woken_runs_without_its_pause()
    {
        using CancellationTokenSource stop = new();
        PeriodicJob job = new("the test", Day, _time, new FakeLogger());
        Task running = job.RunAsync(_ => stop.CancelAsync(), stop.Token);

        job.Wake();

        await running.WaitAsync(Wait.Token());
        Assert.True(stop.IsCancellationRequested);
    }

    [Fact]
    public void A_deadline_ends_with_its_clock_or_with_its_token()
    {
        using CancellationTokenSource outer = new();
        using Deadline timed = new(Day, _time, outer.Token), restarted = new(Day, _time, outer.Token);
        restarted.Restart(2 * Day);

        _time.Advance(Day);
        Assert.Equal((true, false), (timed.IsCancellationRequested, restarted.IsCancellationRequested));
        outer.Cancel();
        Assert.True(restarted.IsCancellationRequested);
    }
}
