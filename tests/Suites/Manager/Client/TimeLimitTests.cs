using Ccr.Protocol.Messages;

namespace Ccr.Client.Tests;

/// <summary>What .NET's words for "no limit" mean here.</summary>
public sealed class TimeLimitTests
{
    private static readonly string[] Servers = ["tokyo.files"];

    [Theory]
    [InlineData(null, 0)] // the manager's default
    [InlineData(-1.0, int.MaxValue)] // Timeout.InfiniteTimeSpan
    [InlineData(0.0, int.MaxValue)]
    [InlineData(3_000.0, 3_000)]
    [InlineData(1e12, int.MaxValue)]
    public async Task An_action_gets_the_limit_that_was_meant(double? givenMs, int saidMs)
    {
        await using FakeManager manager = new();
        await using CcrClient client = await CcrClient.ConnectAsync(manager.Socket);
        FakeSession session = await manager.AcceptAsync();
        TimeSpan? given = givenMs is { } ms ? TimeSpan.FromMilliseconds(ms) : null;

        Task<AtomicAction> opening = client.TransOpenAsync(Servers, given);
        TransOpen open = await session.ExpectAsync<TransOpen>();
        session.Say(new RequestRefused(open.Reference, Names.Refusal(RefusalCode.LogFull)));

        Assert.Equal(saidMs, open.TimeoutMs);
        await Assert.ThrowsAsync<CcrRefusedException>(() => opening);
    }

    [Fact]
    public async Task Other_times_below_zero_are_refused_before_anything_is_done()
    {
        await using FakeManager manager = new();
        await using CcrClient client = await CcrClient.ConnectAsync(manager.Socket);
        TimeSpan wrong = TimeSpan.FromSeconds(-3);

        await RefusedAsync(() => client.TransOpenAsync(Servers, wrong));
        await RefusedAsync(() => client.OpenAsync(wrong).AsTask());
        CcrClientOptions impatient = new() { OutcomePatience = wrong };
        await RefusedAsync(() => CcrClient.ConnectAsync(manager.Socket, impatient));
        await RefusedAsync(() => RetryAsync(new CcrRetryOptions { Timeout = wrong }));
        await RefusedAsync(() => RetryAsync(new CcrRetryOptions { PauseMax = wrong }));
        await RefusedAsync(() => RetryAsync(new CcrRetryOptions { PauseMin = Timeout.InfiniteTimeSpan }));

        Task RetryAsync(CcrRetryOptions options) =>
            CcrRetry.RunAsync(client, Servers, (_, _) => Task.CompletedTask, options);
    }

    [Fact]
    public void Pauses_without_a_longest_one_only_grow()
    {
        CcrRetryOptions options = new() { PauseMax = Timeout.InfiniteTimeSpan, Jitter = () => 0.5 };
        Assert.Equal(TimeSpan.FromMilliseconds(10 * 1_024), CcrRetry.PauseBefore(11, options));
        Assert.Equal(TimeLimit.Longest, CcrRetry.PauseBefore(100, options));
    }

    private static async Task RefusedAsync(Func<Task> call)
    {
        ArgumentOutOfRangeException told = await Assert.ThrowsAsync<ArgumentOutOfRangeException>(call);
        Assert.Contains("cannot be negative", told.Message, StringComparison.Ordinal);
    }
}
