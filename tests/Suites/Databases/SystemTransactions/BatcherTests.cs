using Microsoft.Extensions.Time.Testing;

namespace Ccr.SystemTransactions.Tests;

/// <summary>One does for many what all of them want done.</summary>
public sealed class BatcherTests
{
    [Fact]
    public void Who_comes_alone_is_served_by_himself()
    {
        int thread = 0;
        Batcher<int> rounds = new(_ => thread = Environment.CurrentManagedThreadId, TimeProvider.System);
        rounds.Join(1);
        Assert.Equal(Environment.CurrentManagedThreadId, thread);
    }

    [Fact]
    public async Task Who_comes_during_a_round_is_served_with_all_others_in_the_next()
    {
        const int Others = 7;
        List<IReadOnlyList<int>> served = [];
        using SemaphoreSlim isUnderWay = new(0), mayEnd = new(0);
        Batcher<int> rounds = new(
            round =>
            {
                served.Add(round);
                if (served.Count == 1)
                {
                    isUnderWay.Release();
                    mayEnd.Wait();
                }
            },
            TimeProvider.System);
        Task first = Start(rounds, 0);
        await isUnderWay.WaitAsync();
        Task[] others = [.. Enumerable.Range(1, Others).Select(one => Start(rounds, one))];
        SpinWait.SpinUntil(() => rounds.Waiting == Others);
        mayEnd.Release();
        await first;
        await Task.WhenAll(others);
        Assert.Equal([0], served[0]);
        Assert.Equal(Enumerable.Range(1, Others), served[1].Order());
        Assert.Equal(2, served.Count);
    }

    [Fact]
    public async Task Who_waits_for_others_that_have_left_is_served_all_the_same()
    {
        const int Others = 7;
        FakeTimeProvider time = new();
        List<int> sizes = [];
        Task[] others = [];
        Batcher<int> rounds = null!;
        rounds = new(
            round =>
            {
                sizes.Add(round.Count);
                time.Advance(TimeSpan.FromMilliseconds(sizes.Count == 1 ? 1 : 20));
                if (sizes.Count == 1)
                {
                    others = [.. Enumerable.Range(1, Others).Select(one => Start(rounds, one))];
                    SpinWait.SpinUntil(() => rounds.Waiting == Others);
                }
            },
            time);
        rounds.Join(0);
        await Task.WhenAll(others);
        Assert.Equal(Others, rounds.Company);
        rounds.Join(0);
        Assert.Equal([1, Others, 1], sizes);
        Assert.Equal(1, rounds.Company);
    }

    [Fact]
    public async Task A_round_that_fails_is_its_leaders_and_the_next_one_comes()
    {
        int count = 0;
        using SemaphoreSlim isUnderWay = new(0), mayEnd = new(0);
        Batcher<int> rounds = new(
            _ =>
            {
                if (Interlocked.Increment(ref count) == 1)
                {
                    isUnderWay.Release();
                    mayEnd.Wait();
                    throw new NotSupportedException("of no use");
                }
            },
            TimeProvider.System);
        Task first = Start(rounds, 0);
        await isUnderWay.WaitAsync();
        Task second = Start(rounds, 1);
        SpinWait.SpinUntil(() => rounds.Waiting == 1);
        mayEnd.Release();
        await Assert.ThrowsAsync<NotSupportedException>(() => first);
        await second;
        rounds.Join(2);
        Assert.Equal(3, count);
    }

    [Fact]
    public async Task Of_many_threads_each_is_served_once()
    {
        const int Threads = 8, Times = 2_000;
        int[] served = new int[Threads * Times];
        int isUnderWay = 0;
        Batcher<int> rounds = new(
            round =>
            {
                Assert.Equal(1, Interlocked.Increment(ref isUnderWay));
                foreach (int one in round)
                {
                    served[one]++;
                }

                Interlocked.Decrement(ref isUnderWay);
            },
            TimeProvider.System);
        await Task.WhenAll(Enumerable.Range(0, Threads).Select(thread => Task.Factory.StartNew(
            () =>
            {
                for (int i = 0; i < Times; i++)
                {
                    int one = (thread * Times) + i;
                    rounds.Join(one);
                    Assert.Equal(1, served[one]);
                }
            },
            TaskCreationOptions.LongRunning)));
        Assert.All(served, times => Assert.Equal(1, times));
    }

    private static Task Start(Batcher<int> rounds, int one) =>
        Task.Factory.StartNew(() => rounds.Join(one), TaskCreationOptions.LongRunning);
}
