using Ccr.CcrManager.Health;
using Microsoft.Extensions.Time.Testing;

namespace Ccr.CcrManager.Tests;

/// <summary>Something that hangs delays one health report, and not each of them.</summary>
public sealed class ProbeTests
{
    [Fact]
    public async Task After_one_timeout_callers_do_not_wait_for_the_next_one()
    {
        FakeTimeProvider time = new();
        Probe<int> probe = new(TimeSpan.FromSeconds(8), time);
        TaskCompletionSource<int> answer = new();
        Task<int> AskAsync() => probe.AskAsync(_ => answer.Task, CancellationToken.None);

        Task<int> first = AskAsync();
        time.Advance(TimeSpan.FromSeconds(7));
        Assert.False(first.IsCompleted);
        time.Advance(TimeSpan.FromSeconds(1));
        await Assert.ThrowsAsync<TimeoutException>(() => first);

        Task<int> second = AskAsync();
        time.Advance(TimeSpan.FromSeconds(1));
        await Until.TrueAsync(() => second.IsFaulted, "the second caller has its result");

        answer.SetResult(42);
        Assert.Equal(42, await AskAsync());
    }
}
