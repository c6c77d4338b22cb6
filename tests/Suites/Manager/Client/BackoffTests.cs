namespace Ccr.Client.Tests;

public sealed class BackoffTests
{
    [Fact]
    public void Delays_double_up_to_the_maximum_and_start_again_after_a_reset()
    {
        Backoff backoff = new(TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(5), TimeProvider.System);
        Assert.Equal([1, 2, 4, 5, 5], Enumerable.Range(0, 5).Select(_ => backoff.Next().TotalSeconds).ToArray());
        backoff.Reset();
        Assert.Equal(TimeSpan.FromSeconds(1), backoff.Next());
    }
}
