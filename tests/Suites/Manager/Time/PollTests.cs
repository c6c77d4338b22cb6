using Ccr.Common.Time;

namespace Ccr.Manager.Tests.Time;

/// <summary>The order of checks and pauses, and what ends a wait.</summary>
public sealed class PollTests
{
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);
    private readonly FakeTimeProvider _time = new();

    [Fact]
    public async Task The_first_check_needs_no_pause_and_ignores_the_token() =>
        Assert.True(await Poll.UntilAsync(() => true, Second, Second, _time, new CancellationToken(canceled: true)));

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_last_check_is_made_after_the_limit(bool isDoneAtLast)
    {
        int checks = 0;
        Task<bool> wait = Poll.UntilAsync(() => ++checks == 2 && isDoneAtLast, Second, Second, _time, default);
        Assert.Equal(1, checks);

        _time.Advance(Second);

        Assert.Equal((isDoneAtLast, 2), (await wait, checks));
    }

    [Fact]
    public async Task Cancellation_ends_a_pause()
    {
        using CancellationTokenSource stop = new();
        Task wait = Poll.UntilAsync(() => false, Second, _time, stop.Token);
        await stop.CancelAsync();
        await Assert.ThrowsAsync<TaskCanceledException>(() => wait);
    }

    [Fact]
    public async Task Only_the_chosen_exceptions_are_retried()
    {
        Queue<Exception> failures = new([new IOException(), new FormatException()]);
        Task<int> retried = Poll.RetryAsync(
            () => Task.FromException<int>(failures.Dequeue()), e => e is IOException, Second, _time, default);

        _time.Advance(Second);

        await Assert.ThrowsAsync<FormatException>(() => retried);
    }
}
