namespace Ccr.SystemTransactions.Tests;

/// <summary>A round waits for others only where that pays.</summary>
public sealed class BatchPaceTests
{
    private readonly BatchPace _pace = new();

    [Theory]
    [InlineData(1, 0)]
    [InlineData(2, 1)]
    [InlineData(8, 6)]
    public void It_waits_for_most_of_those_who_were_there_and_one_or_two_for_nobody(int company, int enough)
    {
        _pace.Took(TimeSpan.FromMilliseconds(1), company);
        Assert.Equal(enough, _pace.Enough);
    }

    [Fact]
    public void Rounds_that_are_all_slow_alike_wait_for_nobody()
    {
        Take(1_000, ms: 5);
        Assert.Equal(TimeSpan.Zero, _pace.Wait);
    }

    [Theory]
    [InlineData(2, 3)]
    [InlineData(30_000, 20)]
    public void Rounds_that_are_held_up_wait_in_proportion_and_up_to_a_limit(int ms, int patienceMs)
    {
        Take(1, ms: 1);
        Take(100, ms);
        Assert.Equal(patienceMs, _pace.Wait.TotalMilliseconds, 0.01);
    }

    [Fact]
    public void A_database_that_has_become_slower_for_good_is_got_used_to()
    {
        Take(100, ms: 1);
        Take(600, ms: 5);
        Assert.Equal(0, _pace.Wait.TotalMilliseconds, 0.01);
    }

    private void Take(int rounds, int ms)
    {
        for (int i = 0; i < rounds; i++)
        {
            _pace.Took(TimeSpan.FromMilliseconds(ms), batchSize: 8);
        }
    }
}
