using Ccr.CcrManager.Health;
using Ccr.Client;
using Ccr.Protocol.Messages;

namespace Ccr.Runtime.Tests;

/// <summary>A check that cannot run is a problem, and hides no other.</summary>
public sealed class HealthMonitorTests
{
    [Fact]
    public async Task A_check_that_throws_ranks_above_a_warning()
    {
        HealthMonitor monitor = new(() => new HealthFindings("tokyo", null), TimeProvider.System)
        {
            Timeout = Timeout.InfiniteTimeSpan,
        };
        monitor.Add(new Source(_ => throw new IOException("No disk.")));
        monitor.Add(new Source(findings =>
        {
            findings.Add(new HealthProblem("draining", HealthLevel.Warning, "", "Drained.", ""));
            return Task.CompletedTask;
        }));

        NodeHealth report = await monitor.GetAsync(CancellationToken.None);

        Assert.Equal(HealthLevel.Unknown, report.Level);
        Assert.Equal(["The check of a test failed: No disk.", "Drained."], report.Problems.Select(one => one.Cause));
    }

    [Fact]
    public async Task A_check_that_hangs_fails_each_report_and_is_not_started_again()
    {
        HealthMonitor monitor = new(() => new HealthFindings("tokyo", null), TimeProvider.System)
        {
            Timeout = TimeSpan.FromMilliseconds(50),
        };
        int starts = 0;
        monitor.Add(new Source(_ => new TaskCompletionSource(Interlocked.Increment(ref starts)).Task));

        for (int run = 0; run < 3; run += Volatile.Read(ref starts))
        {
            NodeHealth report = await monitor.RefreshAsync(CancellationToken.None);
            Assert.Equal("The check of a test timed out.", Assert.Single(report.Problems).Cause);
        }

        Assert.Equal(1, starts);
    }

    private sealed class Source(Func<HealthFindings, Task> check) : IHealthSource
    {
        public string Subject => "a test";

        public Task CheckAsync(HealthFindings findings, CancellationToken cancellation) => check(findings);
    }
}
